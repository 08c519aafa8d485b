"""The manual's tables have each key, label and environment variable that the code knows.

test_named_things.py checks the other direction: that the code knows each name in the manual.
"""

import re
from fnmatch import fnmatchcase
from pathlib import Path

from cloudlet.simulator import template_images
from cloudlet.simulator.images import catalogue, needed
from components.compose import sections
from components.compose.image_references import familiar, untagged
from components.compose.keys import labels
from components.compose.translation.long_forms import WRITABLE

ROOT = Path(__file__).parents[3]


def rows_of(page: str, start: str = "# ") -> set[str]:
    """Returns the names in the first column of a reference page's tables, from ``start`` on."""
    text = (ROOT / "docs/reference" / page).read_text(encoding="utf-8").partition(start)[2]
    return set(re.findall(r"`(.+?)`", " ".join(re.findall(r"(?m)^\| (`.*?) \|", text))))


def in_source(pattern: str) -> set[str]:
    files = [ROOT / "Makefile", *ROOT.glob("cloudlet/**/*.py"), *ROOT.glob("components/**/*.py")]
    return {name for file in files for name in re.findall(pattern, file.read_text("utf-8"))}


def test_the_table_of_keys_and_labels_has_exactly_those_that_cloudlet_reads():
    # Only the translation of a mount's `:rw` writes WRITABLE.
    keys = in_source(r'(?m)^\w+(?:: Final)? = "(x-cloudlet-[a-z-]+)"') - {WRITABLE}
    rows = rows_of("compose-files.md", "## Keys and labels\n")
    assert rows == {*keys, *sections._EXTENSIONS, *labels._FORMS}


def test_the_tables_of_environment_variables_have_each_one_that_cloudlet_uses():
    variables = in_source(r"\bCLOUDLET_[A-Z_]*[A-Z]\b")
    assert "CLOUDLET_OFFLINE" in variables
    internal = rows_of("../../cloudlet/README.md", "## Internal environment variables\n")
    assert variables - internal - rows_of("settings.md") == set(), "add a row to settings.md"


def test_the_table_of_stand_ins_has_each_image_that_the_simulator_builds(monkeypatch, tmp_path):
    monkeypatch.setattr(template_images, "STATE", tmp_path)
    images = (*catalogue.IMAGES, catalogue.GOLANG, needed.CADDY, *template_images.miniflux())
    names = {untagged(familiar(image.reference)) for image in images}
    rows = rows_of("../start/simulated-lab.md")
    assert [name for name in names if not any(fnmatchcase(name, row) for row in rows)] == []
