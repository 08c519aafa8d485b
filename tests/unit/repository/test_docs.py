"""What people read names only what is there."""

from __future__ import annotations

import re
import subprocess
from functools import cache
from pathlib import Path

import pytest
import yaml

from tests.support.lab import recipes

ROOT = Path(__file__).parents[3]
PAGES = [
    ROOT / "README.md",
    ROOT / "CONTRIBUTING.md",
    ROOT / "CHANGELOG.md",
    *sorted(
        page for name in ("cloudlet", "components") for page in ROOT.glob(f"{name}/**/README.md")
    ),
    *sorted((ROOT / "tests").glob("*.md")),
    *(ROOT / "tests" / folder / "README.md" for folder in ("simulation", "lab/simulator/online")),
    *sorted((ROOT / "load_test").glob("*.md")),
    *sorted((ROOT / "docs").rglob("*.md")),
]
MAKEFILE = (ROOT / "Makefile").read_text() + (ROOT / "tests/rules.mk").read_text()
TARGETS = set(re.findall(r"^([a-z][a-z-]*):.* #", MAKEFILE, re.MULTILINE))
# For whoever works on cloudlet itself, not for whoever has a lab.
INNER = {
    "ready",
    "lab",
    "env",
    "lint",
    "docs",
    "test-unit",
    "test-examples",
    "test-integration",
    "test-lab",
    "test-simulation",
    "test-go",
    "test-long",
    "test-release",
    "test-soak",
    "clean",
}


def names(page: Path) -> set[str]:
    """The targets that a page tells people to make."""
    text = page.read_text(encoding="utf-8")
    told = re.findall(r"(?:^|[`(\"|]) *make (?:-s )?([a-z-]+(?: [a-z-]+)*)", text, re.MULTILINE)
    return {word for words in told for word in words.split()}


def anchors(page: Path) -> set[str]:
    titles = re.findall(r"^#+ (.*)$", page.read_text(encoding="utf-8"), re.MULTILINE)
    return {re.sub(r"[^a-z0-9 -]", "", title.lower()).replace(" ", "-") for title in titles}


@pytest.fixture(params=PAGES, ids=lambda page: page.stem)
def page(request: pytest.FixtureRequest) -> Path:
    return request.param


def test_every_target_that_a_page_names_is_there(page: Path) -> None:
    assert names(page) <= TARGETS | {"help", "ready-tests"}


def test_every_link_leads_somewhere(page: Path) -> None:
    for link in re.findall(r"\]\(([^)\s]+)\)", page.read_text(encoding="utf-8")):
        if "://" in link:
            continue
        file, _, anchor = link.partition("#")
        target = page.parent / file if file else page
        assert target.is_file(), f"{link}: the site can link only to a file"
        assert not anchor or anchor in anchors(target), link


def test_every_row_of_a_table_has_as_many_cells_as_its_head(page: Path) -> None:
    for table in re.findall(r"(?:^\|.*\n)+", page.read_text(encoding="utf-8"), re.MULTILINE):
        head, *rows = table.replace("\\|", "").splitlines()
        assert [row for row in rows if row.count("|") != head.count("|")] == []


@pytest.fixture(scope="module")
def printed() -> str:
    sources = [*ROOT.glob("components/**/*.py"), *ROOT.glob("components/scripts/**/*.sh")]
    # Long messages stand on several lines of Python.
    return re.sub(r'"\n +f?"', "", "".join(path.read_text() for path in sources))


def test_every_message_that_a_page_explains_is_printed(page: Path, printed: str) -> None:
    _, _, table = page.read_text(encoding="utf-8").partition("| what you see |")
    rows = re.findall(r"^\| (.*?) \|", table.partition("\n\n")[0], re.MULTILINE)
    for message in re.findall(r"`(.*?)`", "\n".join(rows)):
        for part in re.split(r" *(?:…|[0-9.]{7,}) *", message):
            assert part in printed, message


def test_what_a_person_does_with_a_lab_is_in_the_manual() -> None:
    # The generated reference names every target.
    explained = {name for page in PAGES if page.stem != "commands" for name in names(page)}
    assert explained | INNER >= TARGETS
    assert TARGETS >= INNER


@pytest.mark.integration
def test_help_names_every_target() -> None:
    lines = subprocess.run(
        ["make", "-s", "help"], cwd=ROOT, capture_output=True, text=True, check=True
    ).stdout.splitlines()
    told = {line.split()[0] for line in lines if line.startswith("  ")}
    told |= set(lines[-4].removeprefix("Load and faults: ").split())
    itself = set(lines[-3].removeprefix("cloudlet itself: ").split())
    itself |= set(" ".join(lines[-2:]).removeprefix("Its tests: ").split())
    assert told | itself == TARGETS
    assert not told & itself
    assert itself <= INNER | {"bench", "test", "env"}
    assert max(map(len, lines)) <= 80, "a terminal would wrap the line"


KINDS = {"sh", "diff", "text", "yaml", "python"}


@cache
def run_by_a_test() -> set[str]:
    """The text of every block that a lab test runs."""
    pages = [recipes.of_page(name) for part in recipes.PAGES.values() for name in part]
    pages += [recipes.tutorial(), recipes.following(), recipes.classroom()]
    steps = [step for page in pages for recipe in page.values() for step in recipe]
    steps += [step for each in recipes.quick() for step in each.values[1]]
    opening = "".join(f"{step.text}\n" for step in recipes.opening())
    return {step.text for step in [*steps, *recipes.first_contact()]} | {opening}


def blocks(page: Path) -> list[tuple[str, str, str]]:
    """Of each block on the page: the line before it, the word for its kind, its text."""
    # One block may follow the other with nothing between them.
    pattern = r"(?:^([^\n`]*)\n)?^```(\w*)\n(.*?)^```$\n"
    return re.findall(pattern, page.read_text(encoding="utf-8"), re.MULTILINE | re.DOTALL)


def test_every_block_of_commands_is_run_by_a_test_or_says_why_not(page: Path) -> None:
    run = run_by_a_test()
    for before, kind, text in blocks(page):
        assert kind in KINDS, f"a block of {kind or 'no kind'}:\n{text}"
        if kind in ("yaml", "python"):  # a file, checked by the test of its page
            continue
        if kind == "text":  # what a command prints
            assert not re.search(r"^\$? *(make|pulumi|docker|nmcli|sudo) ", text, re.MULTILINE), (
                text
            )
        elif before.startswith("<!-- not run: "):
            assert re.match(r"<!-- not run: .*\w.* -->", before), f"why is it not run?\n{text}"
        else:
            assert text in run, f"nobody runs\n{text}"


def test_the_pages_have_blocks_of_each_kind() -> None:
    kinds = {kind for page in PAGES for _, kind, _ in blocks(page)}
    assert kinds == KINDS
    assert recipes.quick()


@pytest.mark.parametrize(
    ("words", "answer"),
    [
        ("photos", "make cp "),
        ("undo an update", "UNDO=1"),
        ("a phone is dead", "## A phone is dead"),
        ("real certificate", "Let's Encrypt"),
        ("NAS", "sftp://"),
    ],
)
def test_the_readme_leads_to_a_common_task_with_one_click(words: str, answer: str) -> None:
    readme = recipes.README.read_text(encoding="utf-8")
    (link,) = re.findall(rf"\[[^\]]*{words}[^\]]*\]\(([^)#]+)", readme)
    assert answer in (ROOT / link).read_text(encoding="utf-8")


def test_a_change_of_the_file_touches_only_what_it_names() -> None:
    config = yaml.safe_load(
        """
        cloudlet:phones: {a: {role: manager, address: 1}, b: {role: worker, drain: yes}, c: {}}
        cloudlet:wifi: {ssid: old}
        """
    )
    text = """\
 cloudlet:phones:
-  a: {role: manager}
-  b: {drain: yes}
-  c: {}
+  a: {role: worker}
+  b: {}
+cloudlet:epoch: 1
"""
    step = recipes.Step(kind="diff", text=text, quick=False)
    assert recipes.changed(config, step) == {
        "cloudlet:phones": {"a": {"role": "worker", "address": 1}, "b": {"role": "worker"}},
        "cloudlet:wifi": {"ssid": "old"},
        "cloudlet:epoch": 1,
    }
