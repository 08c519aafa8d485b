"""The README's Pulumi program, with the compose file and the test of pulumi.md."""

import re
from pathlib import Path

ROOT = Path(__file__).parents[2]


def block(page, kind):
    text = (ROOT / page).read_text(encoding="utf-8")
    (found,) = re.findall(rf"^```{kind}\n(.*?)^```$", text, re.MULTILINE | re.DOTALL)
    return found


def write(folder):
    for name, text in {
        "__main__.py": block("README.md", "python"),
        "shop.yml": block("docs/reference/pulumi.md", "yaml"),
        "test_shop.py": block("docs/reference/pulumi.md", "python"),
    }.items():
        (folder / name).write_text(text, encoding="utf-8")
