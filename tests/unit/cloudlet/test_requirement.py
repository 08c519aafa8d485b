"""The line for cloudlet in a project's requirements.txt never names a package of an index."""

import json
import zipfile

import pytest

from cloudlet import requirement

GIT = {"vcs_info": {"vcs": "git", "commit_id": "abc", "requested_revision": "main"}}


def pin(folder, origin, version="1.0"):
    info = folder / version / f"cloudlet-{version}.dist-info"
    info.mkdir(parents=True)
    (info / "METADATA").write_text(f"Name: cloudlet\nVersion: {version}\n")
    if origin:
        (info / "direct_url.json").write_text(json.dumps(origin))
    (info / "RECORD").write_text("".join(f"{info.name}/{it.name},,\n" for it in info.iterdir()))
    requirement.write(folder, info.parent)
    return (folder / "requirements.txt").read_text()


@pytest.mark.parametrize(
    ("origin", "url"),
    [
        (GIT, "git+https://example.org/c@abc"),
        ({"archive_info": {"hashes": {"sha256": "f"}}}, "https://example.org/c#sha256=f"),
    ],
)
def test_a_public_source_is_pinned_by_its_hash(tmp_path, origin, url):
    text = pin(tmp_path, {"url": "https://example.org/c", **origin})
    assert text == f"cloudlet @ {url}  # version 1.0\n"


@pytest.mark.parametrize(
    "origin", [None, {"url": "file:///c"}, {"url": "https://sesame@example.org/c", **GIT}]
)
def test_any_other_source_is_copied_into_the_project(tmp_path, origin):
    text = pin(tmp_path, origin)
    assert "sesame" not in text
    with zipfile.ZipFile(tmp_path / text.split()[0]) as wheel:
        assert [it.split("/")[1] for it in wheel.namelist()] == ["METADATA", "RECORD"]


def test_an_upgrade_replaces_only_cloudlets_line_and_wheel(tmp_path):
    (tmp_path / "requirements.txt").write_text("cloudlet==3\ncloudlet-extra\n")
    pin(tmp_path, None)
    line, own = pin(tmp_path, None, "2.0").splitlines()
    assert own == "cloudlet-extra"
    assert [*(tmp_path / "vendor").iterdir()] == [tmp_path / line.split()[0]]


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
@pytest.mark.parametrize(
    "old",
    [
        "git+https://example.org/c#egg=cloudlet",
        "-e git+https://example.org/c#subdirectory=a&egg=cloudlet",
        "cloudlet==1 \\\r\n  --hash=sha256:f",
    ],
)
def test_any_spelling_of_the_line_is_replaced_in_place(tmp_path, old, encoding):
    file, text = tmp_path / "requirements.txt", "# cloudlet\r\n\r\n{}\r\nsix\r\n"
    file.write_bytes(text.format(old).encode(encoding))
    pin(tmp_path, {"url": "https://example.org/c", **GIT})
    new = "cloudlet @ git+https://example.org/c@abc  # version 1.0"
    assert file.read_bytes().decode() == text.format(new)


def test_an_upgrade_renews_an_old_pin_once_and_adds_none(tmp_path, monkeypatch):
    file, new = (
        tmp_path / "requirements.txt",
        pin(tmp_path, {"url": "https://example.org/c", **GIT}),
    )
    monkeypatch.setattr(requirement, "SOURCE", tmp_path / "1.0")
    for old, written, text in (("cloudlet==0", [file.name], new), (new, [], new), ("", [], "")):
        file.write_text(old)
        assert (requirement.renew(tmp_path), file.read_text()) == (written, text)


def test_an_upgrade_names_the_wheel_only_if_it_changes(tmp_path, monkeypatch):
    wheel = pin(tmp_path, None).split()[0].removeprefix("./")
    monkeypatch.setattr(requirement, "SOURCE", tmp_path / "1.0")
    monkeypatch.setattr("time.time", lambda: 2e9)
    assert requirement.renew(tmp_path) == []
    (tmp_path / wheel).write_text("damaged")
    assert requirement.renew(tmp_path) == [wheel]
