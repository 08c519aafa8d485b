"""An address in the manual leads somewhere."""

import re
import subprocess
from pathlib import Path

import pytest

import cloudlet
import cloudlet.mocks

ROOT = Path(__file__).parents[3]
DOCS = ROOT / "docs"
# The comment in stacks/hello/stack.yml. That file is in its image's build context, so a correction
# would restart the service.
STALE = {"docs/operations.md"}


def test_a_new_page_goes_into_a_folder():
    files = {file.name for file in DOCS.iterdir() if file.is_file()}
    assert files == {"README.md", "Pulumi.schema.json"}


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
    assert {path for path in named if not (ROOT / path).is_file()} <= STALE
