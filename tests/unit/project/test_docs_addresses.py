"""An address in the manual leads somewhere, also one that an older release gave to its users."""

import re
import subprocess
from pathlib import Path

import pytest

import cloudlet
import cloudlet.mocks

ROOT = Path(__file__).parents[3]
DOCS = ROOT / "docs"
# What released programs print, or have copied into users' folders, with the titles that they name.
RELEASED = {
    "Pulumi.schema.json": (),  # the first line of each lab's file
    "settings.md": (),  # Pulumi.yaml
    "shop.md": ("Let the database survive its phone",),  # `load`, `drill`, the shop's stacks
    "operations.md": ("Let the database survive its phone", "Build an image yourself"),  # stacks
    "public.md": (),  # the tunnels' stacks
    "applications.md": (),  # stacks/wiki
    "performance.md": (),  # `python -m bench --help`
}


@pytest.mark.parametrize(("name", "titles"), RELEASED.items())
def test_an_address_of_an_older_release_leads_on(name, titles):
    text = (DOCS / name).read_text(encoding="utf-8")
    links = dict(re.findall(r"\[(.*?)\]\((.*?)\)", text))
    assert links or name.endswith(".json")
    for title in titles:
        page = DOCS / links[title].partition("#")[0]
        assert f"# {title}\n" in page.read_text(encoding="utf-8")


def test_a_new_page_goes_into_a_folder():
    assert {file.name for file in DOCS.iterdir() if file.is_file()} == {"README.md", *RELEASED}


def test_the_front_page_lists_every_page():
    front = (DOCS / "README.md").read_text(encoding="utf-8")
    pages = [page.relative_to(DOCS).as_posix() for page in DOCS.glob("*/*.md")]
    assert pages
    assert [page for page in pages if f"]({page})" not in front] == []


def test_the_sites_reference_has_every_public_class():
    listed = re.findall(r"autoclass:: ([\w.]+)", (DOCS / "site/api.rst").read_text())
    public = {f"{it.__name__}.{name}" for it in (cloudlet, cloudlet.mocks) for name in it.__all__}
    assert public <= set(listed)


@pytest.mark.integration
def test_every_page_that_the_source_names_is_there():
    search = ["git", "grep", "-ohIE", r"docs/[A-Za-z0-9/.-]+\.(md|json)", "--", ".", ":!tests"]
    named = subprocess.check_output(search, cwd=ROOT, text=True).split()
    assert named
    assert {path for path in named if not (ROOT / path).is_file()} == set()
