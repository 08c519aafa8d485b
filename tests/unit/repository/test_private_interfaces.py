"""The list of Docker's and restic's private interfaces matches the code."""

import re
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[3]
PAGE = (ROOT / "docs/internals/private-interfaces.md").read_text(encoding="utf-8")
QUOTED = re.compile(r"`([^`]+)`")
# Each row's entries, and the files that use them.
ROWS = [
    (QUOTED.findall(entries), QUOTED.findall(files))
    for entries, files in re.findall(r"^\| (.*?) \| (`.*?) \| .* \|$", PAGE, re.MULTILINE)
]
# How a phone's script names a request to the diagnostic port, a path, or a line of Docker's log.
USES = {
    "request": r"""\bask ["']?([a-z]+)[?\s]""",
    "path": r"(/run/docker/[a-z/_.]+)",
    "log line": r"\*'((?:memberlist|agent):[^']+|[^']*gossip[^']*)'\*",
}


def path(name):
    return ROOT / name if name.startswith("cloudlet/") else ROOT / "components" / name


def test_each_entry_is_in_a_file_that_its_row_names():
    assert ROWS
    for entries, files in ROWS:
        code = "".join(path(name).read_text(encoding="utf-8") for name in files)
        assert [entry for entry in entries if entry not in code] == [], files


@pytest.mark.parametrize("pattern", USES.values(), ids=USES)
def test_the_list_has_what_the_phones_scripts_use(pattern):
    scripts = (ROOT / "components/scripts").rglob("*.sh")
    lines = [line for file in scripts for line in file.read_text(encoding="utf-8").splitlines()]
    code = "\n".join(line for line in lines if not line.lstrip().startswith("#"))
    used = set(re.findall(pattern, code))
    assert used
    assert [entry for entry in used if entry not in PAGE] == []
