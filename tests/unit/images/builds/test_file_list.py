"""The changed files of a build, from the lists in Pulumi's state."""

import pytest

from components.compose import Build
from components.images.builds import build_context, file_list

MODULES = {f"node_modules/m{at}/index.js": b"" for at in range(2 * file_list.MAX_LINES)}


def changes(old, new):
    return file_list.changes(file_list.dump(old), file_list.dump(new))


def test_a_folders_new_changed_and_removed_files_are_named_but_no_secret_file(tmp_path):
    def files(**texts):
        for name, text in texts.items():
            (tmp_path / name).write_text(text)
        return build_context.find(Build(context="."), tmp_path).files

    old = files(Dockerfile="FROM scratch", web="1", same="1", tool="1", gone="1")
    (tmp_path / "gone").unlink()
    (tmp_path / "tool").chmod(0o755)
    new = files(web="2", x="", **{".env": "A=1"})
    assert file_list.changes(old, new) == "x (new), tool, web, gone (removed)"


def test_a_large_folder_takes_one_line_and_hides_no_migration():
    new = MODULES | {"node_modules/m1/index.js": b"2", "db/sql/2.sql": b""}
    assert len(file_list.dump(new).splitlines()) == 2
    assert changes(MODULES, new) == "db/sql/2.sql (new), node_modules/"


def test_a_folder_that_only_one_list_has_opened_counts_as_unchanged():
    old = {f"static/{at}": b"" for at in range(file_list.MAX_LINES)}
    assert changes(old, old | {"web.py": b""}) == "web.py (new)"


def test_many_changes_are_counted():
    new = {f"{at}": b"" for at in range(file_list.MAX_NAMED + 3)}
    assert changes({"0": b""}, new).endswith("(new), and 2 more")


@pytest.mark.parametrize("name", ["a\nb", "a b", "\udcff", "\033[2J"])
def test_any_name_is_one_printable_entry(name):
    named = changes({name: b"1"}, {name: b"2"})
    assert named
    assert named.isprintable()
    assert "," not in named


def test_a_build_of_an_earlier_release_has_no_list_and_names_no_file():
    assert file_list.changes("", file_list.dump({"web.py": b""})) == ""
