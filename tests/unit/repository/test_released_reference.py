"""What the user docs of the last release show is still there: each command, option, variable, key,
default and class.

``python -m tests.unit.repository.test_released_reference COMMIT`` records
tests/upgrade/reference.txt from that release's pages.
"""

import pkgutil
import re
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support import command_reference
from tests.support.command_reference import COMMON

ROOT = Path(__file__).parents[3]
RECORDED = ROOT / "tests/upgrade/reference.txt"
IMPORT = "import: "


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
        elif option := re.match(r"- `(-.*?)`(?: \(`(.*?)`\))?: ", line):
            yield f"{heading}: {option[1]} {option[2] or ''}".strip()
        elif line.startswith("| `"):
            name, cell = re.split(r"(?<!\\)\|", line)[1:3]
            yield f"{heading}: {name.strip(' `')} {detail_of(cell)}".strip()


def documented(read):
    """The entries of the pages that ``read`` returns by their path."""
    for page, detail_of in DETAILS.items():
        yield from entries(read(f"docs/reference/{page}"), detail_of)
    for name in re.findall(r"auto(?:class|function):: ([\w.]+)", read("docs/site/api.rst")):
        yield IMPORT + name
    # The page of commands only links to some options, so these come from the working tree.
    yield from entries(command_reference.text(elsewhere={}), make_variable)


@pytest.mark.promise("released-names")
def test_each_command_option_key_and_default_of_the_last_release_stays():
    present = {*documented(lambda page: (ROOT / page).read_text())}
    recorded = RECORDED.read_text().replace("\\|", "|")
    released = [entry for entry in recorded.splitlines() if IMPORT not in entry]
    assert [entry for entry in released if entry not in present] == []


@pytest.mark.promise("released-names")
@pytest.mark.parametrize("name", re.findall(f"^{IMPORT}(.*)", RECORDED.read_text(), re.MULTILINE))
def test_each_class_of_the_last_release_keeps_its_import_path(name):
    assert pkgutil.resolve_name(name)


if __name__ == "__main__":

    def of_release(page):
        return subprocess.check_output(["git", "show", f"{sys.argv[1]}:{page}"], text=True)

    RECORDED.write_text("".join(f"{entry}\n" for entry in dict.fromkeys(documented(of_release))))
