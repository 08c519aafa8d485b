"""Collects the texts that users read, and the names that the code itself uses."""

import ast
import re
from functools import cache

import yaml

from tests.support.command_reference import ROOT

_PACKAGES = ("cloudlet", "components", "load_test")
# These imitate other people's programs, with their messages.
_IMITATIONS = re.compile("/(stand_ins|rootfs|templates)/")


def _files(*patterns):
    found = {file for it in patterns for file in ROOT.glob(it)}
    return sorted(it for it in found if not _IMITATIONS.search(f"/{it.relative_to(ROOT)}"))


def _sources(suffix):
    return _files(*(f"{it}/**/*.{suffix}" for it in _PACKAGES))


def read_by_users():
    """The files with messages, alerts, commented settings, and the manual for users."""
    pages = (f"docs/{it}/*.md" for it in ("start", "guides", "reference"))
    others = _files(*pages, "README.md", "stacks/monitoring/rules.yml", "lab_template/Pulumi*.yaml")
    # That page has the variables of tests.
    others.remove(ROOT / "docs/reference/tested.md")
    return [*_sources("py"), *_sources("sh"), *_sources("html.jinja"), ROOT / "Makefile", *others]


def texts(file):
    """Returns a file's sentences, with … in place of each computed value."""
    text = file.read_text()
    match file.suffix:
        case ".py":
            return [it for it in _strings_of(file) if re.search(r"^docs/|^[^-].* ", it, re.DOTALL)]
        case ".sh" | "":
            code = re.sub(r"(?m)^\s*#.*|\\\n", "", text)
            quoted = re.findall(r""""(?:\\.|[^"\\\n])*"|'[^'\n]*'|(?<= # ).*""", code)
            lines = (it for it in quoted if re.search(r"[a-z] [a-z\\`]", it))
            plain = (re.sub(r'\\([`"])', r"\1", it) for it in lines)
            return [re.sub(r"\$+(\w+|\{.*?\}|\(.*?\))", "…", it) for it in plain]
        case ".yml":
            rules = (it for group in yaml.safe_load(text)["groups"] for it in group["rules"])
            lines = (it for rule in rules for it in rule.get("annotations", {}).values())
            return [re.sub(r"\{\{.*?\}\}", "…", it) for it in lines]
        case ".jinja":
            bare = re.sub(r"(?s)\{[{%].*?[}%]\}|<style>.*?</style>", "…", text)
            return [re.sub("</?code>", "`", bare)]
        case _:
            # Other tests run the blocks, and follow the links.
            prose = re.sub(r"(?ms)^ *```.*?^ *```|<!--.*?-->|\]\(.*?\)", "", text)
            return [" ".join(it.split()) for it in prose.split("\n\n")]


@cache
def used_names():
    """The names that Python has as whole strings, and the variables that other files expand."""
    strings = (it for file in _sources("py") for it in _strings_of(file) if " " not in it)
    others = _files("Makefile", "tests/rules.mk", ".github/*/*.yml", "stacks/**/*.y*ml")
    text = "".join(it.read_text() for it in (*_sources("sh"), *others))
    expanded = re.findall(r"(?:\$[({]?|vars\.|secrets\.)([A-Z]\w+)", text)
    return {*(it.partition("=")[0] for it in strings), *expanded}


@cache
def _strings_of(file):
    return [*_strings(ast.parse(file.read_text()))]


def _strings(node):
    match node:
        case ast.Expr(value=ast.Constant()):
            return
        case ast.FunctionDef(decorator_list=[first, *_]) if "command(" in ast.unparse(first):
            yield " ".join((ast.get_docstring(node) or "").split())
        case ast.Constant(value=str(text)):
            yield text
        case ast.JoinedStr(values=parts):
            yield "".join(it.value if isinstance(it, ast.Constant) else "…" for it in parts)
            node = ast.Tuple([it for it in parts if not isinstance(it, ast.Constant)])
        case ast.Call(func=ast.Name(id="option_hint"), args=[ast.Constant(value=name), *_]):
            yield f"add `{name.upper()}=…`"
        case ast.Call(func=ast.Name(id="simulator_hint"), args=[words]):
            yield f"`cloudlet lab {next(_strings(words), '…')}`"
        case ast.Call(func=ast.Name(id="set_secret"), args=[key]):
            yield f"set cloudlet:{next(_strings(key), '…').removeprefix('cloudlet:')}"
    for child in ast.iter_child_nodes(node):
        yield from _strings(child)
