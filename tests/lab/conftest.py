"""Each file of tests gets blank phones, so it runs alone and in any order. In the folder of a
shared lab, conftest.py replaces the fixture `lab` (tests/support/lab/shared_lab.py)."""

from __future__ import annotations

import os
import shlex
from collections.abc import Generator, Iterator

import pytest

from tests.support.lab import plugins, shared_lab
from tests.support.lab.harness import Lab
from tests.support.lab.monitoring import owner  # noqa: F401  (a fixture)
from tests.support.lab.phones import docker_inventory, snapshot

# Users' folders have such names.
FOLDER = "Jürgen M"
DOCKER_WITH_SUDO = """
if [ -z "${DOCKER_HOST-}" ] && [ -S /var/run/docker.sock ] && [ ! -w /var/run/docker.sock ]; then
    exec sudo env DOCKER_BUILDKIT="${DOCKER_BUILDKIT-}" docker "$@"
fi
exec docker "$@"
"""
# If one of these started last, the other processes of `make test-lab` would end long before it.
LONGEST_FILES = (
    "test_running_cluster.py",
    "test_outage_alerts.py",
    "test_one_failover.py",
)


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    items.sort(key=lambda test: test.path.name not in LONGEST_FILES)
    shared_lab.shuffle(items)


def pytest_runtest_setup(item: pytest.Item) -> None:
    shared_lab.forget_unless_of(item.path.parent)
    shared_lab.unfinished(item).add(item.nodeid)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(
    item: pytest.Item,
) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    if report.skipped or (report.when == "call" and report.passed):
        shared_lab.unfinished(item).discard(item.nodeid)
    return report


@pytest.fixture(scope="session", autouse=True)
def docker_with_sudo(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    """Lets the tests' own `docker` commands use sudo if only root may use the engine. cloudlet's
    commands get the user's PATH, because they must find that out themselves."""
    folder = tmp_path_factory.mktemp("programs")
    path = shlex.quote(os.environ["PATH"])
    (folder / "docker").write_text(f"#!/bin/sh\nPATH={path}\n{DOCKER_WITH_SUDO}")
    (folder / "docker").chmod(0o755)
    with pytest.MonkeyPatch.context() as patch:
        if os.geteuid():
            patch.setenv("PATH", str(folder), prepend=os.pathsep)
        yield


@pytest.fixture(scope="session", autouse=True)
def no_plugin_left(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    """Plugins outlive a killed `pulumi`, and only the next run of the same lab would end them."""
    yield
    for folder in (tmp_path_factory.getbasetemp(), shared_lab.HOME):
        plugins.end_those_of(folder)


@pytest.fixture(scope="session")
def removed_at_the_end(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    """With the last lab, its images go, too. The next file would have to load them again."""
    yield
    if shared_lab.is_kept():
        return
    shared_lab.forget()
    if not os.environ.get("CLOUDLET_RUNNER_REMOVES_LAB"):
        Lab(tmp_path_factory.mktemp("end")).lab("down").ok()


@pytest.fixture(scope="module")
def lab(
    request: pytest.FixtureRequest,
    tmp_path_factory: pytest.TempPathFactory,
    removed_at_the_end: None,
) -> Lab:
    """Bare phones, of the kinds in KINDS: four, unless the file has the mark `phones`."""
    fewer = request.node.get_closest_marker("phones")
    made = Lab(tmp_path_factory.mktemp(f"{FOLDER} lab"), *(fewer.args if fewer else ()))
    made.lab_up("--blank")
    made.configure()
    return made


@pytest.fixture(scope="class")
def own_stack(lab: Lab) -> shared_lab.OwnStack:
    return shared_lab.OwnStack(lab)


@pytest.fixture(scope="module")
def as_found(lab: Lab) -> dict[str, dict[str, str]]:
    """Each phone as it was before cloudlet."""
    return {phone: {**docker_inventory(lab, phone), **snapshot(lab, phone)} for phone in lab.phones}


@pytest.fixture(scope="module")
def empty(tmp_path_factory: pytest.TempPathFactory) -> Lab:
    """A configuration whose phones do not exist, and nothing in the state."""
    made = Lab(tmp_path_factory.mktemp(f"{FOLDER} empty"))
    made.configure()
    nowhere = made.value("phones")
    for number, phone in enumerate(nowhere.values()):
        # Ports of 127.0.0.9, where no lab publishes anything.
        phone["ssh"] = {"host": "127.0.0.9", "port": 2201 + number}
    made.configure(phones=nowhere, ssh={"user": "cloudlet", "privateKeyFile": "no/such/key"})
    return made


@pytest.fixture(scope="module")
def unused_ports() -> Iterator[None]:
    """For services that publish ports without listening, for which `up` would wait two minutes."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("CLOUDLET_LISTEN_TIMEOUT", "0")
        yield
