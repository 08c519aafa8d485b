"""A clone installs the same packages on every day: no release of somebody else's may break it."""

from __future__ import annotations

import re
import tomllib
from collections.abc import Iterator, Mapping
from functools import cache
from importlib.metadata import PackageNotFoundError, requires
from pathlib import Path
from typing import Any

import pytest
from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

ROOT = Path(__file__).parents[3]
# The later ones are installed beside the earlier ones.
LOCKS = ("requirements.txt", "tests/requirements.txt", "load_test/requirements.txt")
MACHINES = [
    {
        "python_version": "3.15",
        "python_full_version": "3.15.1",
        "platform_machine": machine,
        "sys_platform": "linux",
        "platform_system": "Linux",
        "os_name": "posix",
        "implementation_name": "cpython",
        "platform_python_implementation": "CPython",
    }
    for machine in ("x86_64", "aarch64")
]


def lines(file: str) -> Iterator[Requirement]:
    """What a requirements file asks for, without hashes and options."""
    text = re.sub(r"\\\n", "", (ROOT / file).read_text())
    for line in text.splitlines():
        wanted = re.sub(r"\s*(#.*|--hash.*)$", "", line)
        if wanted and not wanted.startswith("-"):
            yield Requirement(wanted)


def wanted(lock: str) -> Iterator[Requirement]:
    """What a lock file was made from."""
    project = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]
    if lock == "requirements.txt":
        yield from map(Requirement, project["dependencies"])
    elif lock == "load_test/requirements.txt":
        yield from map(Requirement, project["optional-dependencies"]["load"])
    else:
        yield from lines(lock.replace(".txt", ".in"))


def applies(requirement: Requirement, machine: Mapping[str, str], extra: str = "") -> bool:
    return requirement.marker is None or requirement.marker.evaluate({**machine, "extra": extra})


@cache
def needs(package: str) -> list[Requirement]:
    try:
        return [Requirement(text) for text in requires(package) or ()]
    except PackageNotFoundError:
        # Another machine's package.
        return []


def needed(wanted: list[Requirement], machine: Mapping[str, str]) -> Iterator[Requirement]:
    """``wanted``, and everything that these packages need themselves."""
    seen: set[str] = set()
    while wanted:
        requirement = wanted.pop()
        if str(requirement) in seen:
            continue
        seen.add(str(requirement))
        yield requirement
        for extra in ("", *requirement.extras):
            wanted += [need for need in needs(requirement.name) if applies(need, machine, extra)]


def is_locked(requirement: Requirement, locked: Mapping[Any, str]) -> bool:
    """Without this, pip would have to choose a version by itself."""
    version = locked.get(canonicalize_name(requirement.name))
    return version is not None and requirement.specifier.contains(version, prereleases=True)


@pytest.mark.parametrize("lock", LOCKS)
def test_every_package_that_a_clone_installs_is_pinned_with_its_hashes(lock: str) -> None:
    for machine in MACHINES:
        locked = {
            canonicalize_name(pin.name): next(iter(pin.specifier)).version
            for file in LOCKS
            for pin in lines(file)
            if applies(pin, machine)
        }
        asked = [one for one in wanted(lock) if applies(one, machine)]
        missing = [str(one) for one in needed(asked, machine) if not is_locked(one, locked)]
        assert missing == [], machine


def test_users_install_no_tools_of_developers() -> None:
    used = {
        canonicalize_name(one.name)
        for machine in MACHINES
        for one in needed([*wanted("requirements.txt")], machine)
    }
    installed = {
        canonicalize_name(pin.name)
        for machine in MACHINES
        for pin in lines("requirements.txt")
        if applies(pin, machine)
    }
    assert installed <= used


@pytest.mark.parametrize("file", [*LOCKS, "bench/requirements.txt", "docs/site/requirements.txt"])
def test_no_pin_lacks_its_hashes(file: str) -> None:
    text = re.sub(r"\\\n", "", (ROOT / file).read_text())
    pins = [line for line in text.splitlines() if line and not line.startswith("#")]
    assert pins
    assert [pin for pin in pins if "==" not in pin or "--hash=sha256:" not in pin] == []


def test_the_manuals_tools_come_only_with_make_docs_and_replace_no_package() -> None:
    others = [pin for file in LOCKS for pin in lines(file)]
    manual = list(lines("docs/site/requirements.txt"))
    assert not {it.name for it in lines("docs/site/requirements.in")} & {it.name for it in others}
    for machine in MACHINES:
        pins = {(it.name, str(it.specifier)) for it in others + manual if applies(it, machine)}
        assert pins == set(dict(pins).items())


def test_pip_never_chooses_a_package_that_no_lock_file_has() -> None:
    for file in (
        "Makefile",
        "cloudlet/toolchain/bootstrap.sh",
        "cloudlet/toolchain/golang.py",
        "bench/ansible.py",
    ):
        text = (ROOT / file).read_text()
        assert text.count("--require-hashes") == text.count("--no-deps") == 1, file
