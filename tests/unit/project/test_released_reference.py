"""The generated references still have each command, option, variable, key and default of the last
release. tests/upgrade/reference.txt has what :func:`entries` found in that release's pages."""

import re
from pathlib import Path

import pytest

from tests.unit.command_reference import COMMON

ROOT = Path(__file__).parents[3]
# Unsafe defaults, each with its successor. docs/guides/upgrade-cloudlet.md has their steps.
REPLACED = {"All keys: cloudlet:proxyNetwork": "All keys: cloudlet:proxyNetwork perStack"}


def make_variable(cell):
    return cell.strip(" `")


def default(cell):
    if cell.endswith("**Required**. "):
        return "**required**"
    return cell.partition(". Default: ")[2].removesuffix(". ").strip("`")


# What must stay of each row's second cell.
DETAILS = {"commands.md": make_variable, "settings.md": default}


def entries(text, detail_of):
    heading = ""
    for line in text.splitlines():
        if line.startswith("##"):
            heading = line.lstrip("# ")
        elif line.startswith("`cloudlet "):
            for word in re.findall(r"(?:cloudlet|make) [a-z-]+|[A-Z_]+=", line):
                yield f"{heading}: {word}"
            for option in re.findall(r"\[(--[a-z]+)\]", line):
                yield f"{heading}: {option} {COMMON[option]}"
        elif line.startswith("| `"):
            name, cell = re.split(r"(?<!\\)\|", line)[1:3]
            yield f"{heading}: {name.strip(' `')} {detail_of(cell)}".strip()


@pytest.mark.promise("released-names")
def test_each_command_option_key_and_default_of_the_last_release_stays():
    present = {
        entry
        for page, detail_of in DETAILS.items()
        for entry in entries((ROOT / "docs/reference" / page).read_text(), detail_of)
    }
    released = (ROOT / "tests/upgrade/reference.txt").read_text().splitlines()
    assert [entry for entry in released if REPLACED.get(entry, entry) not in present] == []
