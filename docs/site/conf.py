"""Sphinx's settings for `make docs`.

The source folder is the whole checkout, so a relative link means the same as on GitHub.
"""

import re
from pathlib import Path

from sphinx.application import Sphinx

ROOT = Path(__file__).parents[2]
SOURCE_PAGES = [
    *(
        f"{folder.relative_to(ROOT)}/README.md"
        for package in ("components", "cloudlet")
        for folder in sorted(page.parent for page in (ROOT / package).rglob("README.md"))
    ),
    "tests/README.md",
    "tests/RESULTS.md",
    "tests/simulation/README.md",
    "tests/lab/simulator/online/README.md",
    "load_test/README.md",
    "load_test/campaign.md",
]
# What the front page does not list, under its parent in the navigation.
SUBPAGES = {
    "docs/reference/pulumi": ["/docs/site/api"],
    "CONTRIBUTING": [":hidden:", *SOURCE_PAGES],
}
# Search ranks these pages below those for users, whose text has the weight 1.
BACKGROUND_PAGES = ("docs/site/api", "docs/internals/", "CONTRIBUTING", *SOURCE_PAGES)
BACKGROUND_WEIGHT = 0.1

project = html_title = "cloudlet"
extensions = ["myst_parser", "sphinx.ext.autodoc", "sphinx_copybutton"]
root_doc = "docs/README"
include_patterns = [
    *("README.md", "CHANGELOG.md", "CONTRIBUTING.md", "docs/README.md", "docs/*/**"),
    *SOURCE_PAGES,
]
exclude_patterns = [".*"]
myst_heading_anchors = 6
# It would turn the two hyphens of an option into a dash.
smartquotes = False

default_role = "literal"
autodoc_member_order = "bysource"
autodoc_default_options = {"undoc-members": True}
python_use_unqualified_type_names = True
maximum_signature_line_length = 80
toc_object_entries = False

html_theme = "furo"
html_show_copyright = False
html_copy_source = False
html_use_index = False
html_static_path = html_css_files = ["manual.css"]
templates_path = ["templates"]
html_extra_path = ["index.html"]


def _toctree(*lines: str) -> str:
    return "\n".join(["", "```{toctree}", ":titlesonly:", *lines, "```", ""])


def _navigation(front_page: str) -> str:
    """Returns a toctree for each section whose table lists pages."""
    trees = []
    for section in front_page.split("\n## "):
        rows = re.findall(r"^\| \[(.+?)\]\((.+?)\)", section, re.MULTILINE)
        if pages := [f"{title} <{page}>" for title, page in rows]:
            trees.append(_toctree(":hidden:", f":caption: {section.splitlines()[0]}", *pages))
    return "".join(trees)


def _add_navigation(_app: Sphinx, page: str, source: list[str]) -> None:
    """Adds the directives while Sphinx reads a page, because GitHub would show them as code."""
    if page == root_doc:
        source[0] += _navigation(source[0])
    elif page in SUBPAGES:
        source[0] += _toctree(*SUBPAGES[page])


def _move_ids_to_headings(
    _app: Sphinx, _page: str, _template: str, context: dict[str, str], _doctree: object
) -> None:
    """Lets search results link to sections: Pagefind knows only headings that have an id."""
    if "body" in context:
        context["body"] = re.sub(
            r'<section( id="[^"]+")>\s*((?:<span [^>]+></span>)*<h[2-6])',
            r"<section>\2\1",
            context["body"],
        )


def _lower_search_weight(
    _app: Sphinx, page: str, _template: str, context: dict[str, str], _doctree: object
) -> None:
    """Sets Pagefind's weight on the outermost section, from which all text inherits it."""
    if "body" in context and f"{page}.md".startswith(BACKGROUND_PAGES):
        weighted = f'<section data-pagefind-weight="{BACKGROUND_WEIGHT}"'
        context["body"] = context["body"].replace("<section", weighted, 1)


def setup(app: Sphinx) -> None:
    """Registers this file as an extension of Sphinx."""
    app.connect("source-read", _add_navigation)
    app.connect("html-page-context", _move_ids_to_headings)
    app.connect("html-page-context", _lower_search_weight)
