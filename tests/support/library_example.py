"""The README's Pulumi program, with the compose file and the test of pulumi.md."""

import re
from pathlib import Path

ROOT = Path(__file__).parents[2]


def block(page, kind):
    text = (ROOT / page).read_text(encoding="utf-8")
    (found,) = re.findall(rf"^```{kind}\n(.*?)^```$", text, re.MULTILINE | re.DOTALL)
    return found


def _for_simulator(compose):
    """The simulator's usual stand-in for PostgreSQL has the name and the paths of version 14."""
    return compose.replace("postgres:18", "postgres:14").replace('postgresql"', 'postgresql/data"')


def write(folder):
    for name, text in {
        "__main__.py": block("README.md", "python"),
        "shop.yml": _for_simulator(block("docs/reference/pulumi.md", "yaml")),
        "test_shop.py": block("docs/reference/pulumi.md", "python"),
    }.items():
        (folder / name).write_text(text, encoding="utf-8")
