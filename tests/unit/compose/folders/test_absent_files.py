"""Which deployed files a folder's new version takes over, although this computer lacks them."""

from types import SimpleNamespace

import pytest

from components.compose.folders.absent_files import MAX_UNASKED_FILES, of_release
from components.compose.folders.data_folders import KnownFolder, MirroredFile, link_checksum
from components.compose.translation.disk import DiskEntry

FILE, LINK = DiskEntry(path="", kind="file", data=b"a"), DiskEntry(path="", kind="link", link="a")
# printf a | git hash-object --stdin
GIT_ID = "2e65efe2a145dda7ee51d1741299f848e5bf752e"


def kept(deployed, files=None, in_git=(), **known):
    disk = SimpleNamespace(committed=lambda _: in_git, is_ignored=lambda _: False)
    return of_release(disk, "site", files or {}, deployed, KnownFolder(**known), print)[0]


@pytest.mark.parametrize("entry", [FILE, LINK])
def test_a_file_counts_as_deleted_only_if_git_has_this_very_version(entry):
    assert not kept({"x": entry}, in_git=[("x", GIT_ID)])
    assert kept({"x": entry}, in_git=[("x", "0" * 40)]) == {"x": entry}


@pytest.mark.parametrize(("kind", "names"), [("folder", ["d/x"]), ("file", [])])
def test_a_file_in_a_subfolder_stays_unless_a_file_replaces_that_folder(kind, names):
    assert [*kept({"d/x": FILE}, {"d": MirroredFile(kind=kind, mode=0o755, owner="0:0")})] == names


def test_many_deleted_links_go_only_with_consent():
    links = dict.fromkeys(map(str, range(MAX_UNASKED_FILES + 1)), LINK)
    had = {name: [link_checksum("a")] for name in links}
    assert kept(links, had=had) == links
    assert not kept(links, had=had, may_remove_many=True)
