"""The library keeps what a run shares behind `shared`, never in a variable of a module or class."""

import ast
import dataclasses
import queue
import threading
import weakref
from collections.abc import MutableMapping, MutableSequence, MutableSet
from concurrent import futures
from contextvars import ContextVar
from enum import Enum
from importlib import import_module
from pathlib import Path

import pytest

from components.dynamic import memo
from components.run import begin_run, shared

ROOT = Path(__file__).parents[3]
# Each result follows from the arguments and from cloudlet's own files, so it holds in every run.
PURE_CACHES = {
    "components.images.versions.tag_versions.parse",
    "components.compose.checks.misplaced_keys._places",
    "components.compose.checks.specification._validator",
    "components.compose.folders.filler.read_script",
    "components.base.html_page._compile",
    "components.base.slow_hash.slow_hash",
    "components.remote.shell.needed_parts",
    "components.remote.shell.text",
    "components.storage.backups.backup_keys.seed",
    "components.storage.backups.scheduled_backups._derive_key",
    "components.storage.backups.scheduled_backups.phone_key",
    "components.storage.failover.failover_package.archive",
}
# Only the import of their module fills them.
TABLES = {"components.compose.yaml_text._FORMS"}
# It has no attributes; tests replace its methods.
CLOCK = "components.base.polling.clock"
THE_RUN = "components.run._instances"
STATEFUL = (
    *(type(threading.Lock()), type(threading.RLock()), threading.Event, threading.Condition),
    *(threading.Semaphore, threading.local, futures.Executor, futures.Future, ContextVar),
    *(queue.Queue, queue.SimpleQueue, weakref.WeakSet),
)
CHANGING = {"add", "append", "clear", "discard", "extend", "insert", "pop", "remove"}
CHANGING |= {"setdefault", "update"}


def holds_state(value):
    """Constants are containers, too, but never empty ones."""
    if isinstance(value, MutableMapping | MutableSequence | MutableSet):
        return not value
    if type(value).__module__.startswith(("components.", __name__)):
        is_frozen = dataclasses.is_dataclass(value) and value.__dataclass_params__.frozen
        return not is_frozen and not isinstance(value, Enum | tuple | str)
    return isinstance(value, STATEFUL)


def assigned(body):
    for node in body:
        if isinstance(node, ast.Assign | ast.AnnAssign) and node.value:
            targets = node.targets if isinstance(node, ast.Assign) else [node.target]
            for target in targets:
                yield from (it.id for it in getattr(target, "elts", [target]) if hasattr(it, "id"))


def changed_by(function):
    """The names from outside that the function binds anew, or whose objects it changes."""
    nodes = list(ast.walk(function))
    own = {it.arg for it in nodes if isinstance(it, ast.arg)}
    own |= {it.id for it in nodes if isinstance(it, ast.Name) and isinstance(it.ctx, ast.Store)}
    for node in nodes:
        match node:
            case ast.Global(names=names):
                yield from names
            case (
                ast.Subscript(value=ast.Name(id=name), ctx=ast.Store() | ast.Del())
                | ast.Attribute(value=ast.Name(id=name), ctx=ast.Store())
            ) if name not in own:
                yield name
            case ast.Call(func=ast.Attribute(value=ast.Name(id=name), attr=method)):
                if method in CHANGING and name not in own:
                    yield name


def state_in(source, values):
    """The variables with state in a module that has this text and these values."""
    tree = ast.parse(source)
    variables = set(assigned(tree.body))
    found = {name for name in variables if holds_state(values.get(name))}
    for node in ast.walk(tree) if variables else ():
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
            found |= variables.intersection(changed_by(node))
    for node in tree.body:
        if isinstance(node, ast.ClassDef):
            own = vars(values[node.name])
            found |= {f"{node.name}.{it}" for it in assigned(node.body) if holds_state(own.get(it))}
        elif isinstance(node, ast.FunctionDef) and hasattr(values[node.name], "cache_clear"):
            found.add(node.name)
    return found


@pytest.mark.integration
def test_only_the_run_has_state():
    found = set()
    for file in (ROOT / "components").rglob("*.py"):
        name = ".".join(file.relative_to(ROOT).with_suffix("").parts).removesuffix(".__init__")
        # It changes objects of the SDK, and keeps none of its own.
        if name != "components.pulumi_compat":
            state = state_in(file.read_text(), vars(import_module(name)))
            found |= {f"{name}.{variable}" for variable in state}
    assert THE_RUN in found
    assert found - {THE_RUN, CLOCK} - PURE_CACHES - TABLES == set(), "get each one from `shared`"


@pytest.mark.parametrize(
    ("source", "found"),
    [
        ("SEEN = set()", {"SEEN"}),
        ("import threading\nLOCK = threading.Lock()", {"LOCK"}),
        ("last = None\ndef f():\n global last\n last = 1", {"last"}),
        ("COUNTS = {'a': 0}\ndef f():\n COUNTS['a'] += 1", {"COUNTS"}),
        ("NAMES = ['a']\ndef f():\n NAMES.append('b')", {"NAMES"}),
        ("class Pool: ...\nPOOL = Pool()", {"POOL"}),
        ("class A:\n answers = {}", {"A.answers"}),
        ("import functools\n@functools.cache\ndef ask(host): ...", {"ask"}),
        ("WORDS = {'a': 1}\ndef f():\n return WORDS['a']", set()),
        ("names = ('a',)\ndef f(names):\n names.append('b')", set()),
    ],
)
def test_state_is_found_and_a_constant_is_not(source, found):
    values = {"__name__": __name__}
    exec(source, values)
    assert state_in(source, values) == found


def test_threads_that_race_get_the_same_instance():
    both = threading.Barrier(2)

    class Pool:
        def __init__(self):
            both.wait(10)

    with futures.ThreadPoolExecutor(2) as threads:
        first, second = threads.map(shared, [Pool, Pool])
    assert first is second is shared(Pool)


def test_a_new_run_has_no_answer_of_the_last_one():
    assert [memo.cached("key", lambda it=it: it, 60) for it in "ab"] == ["a", "a"]
    begin_run()
    assert memo.cached("key", lambda: "c", 60) == "c"
