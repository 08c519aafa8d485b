"""Each file of tests gets blank phones, so it runs alone and in any order."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from tests.lab.support.harness import PHONES, Lab
from tests.lab.support.monitoring import owner, watched  # noqa: F401  (fixtures)
from tests.lab.support.phones import docker_inventory, snapshot

# Users' folders have such names.
FOLDER = "Jürgen M"
# If one of these started last, the other processes of `make test` would end long before it.
LONGEST_FILES = (
    "test_running_cluster.py",
    "test_lab_survives.py",
    "test_one_alert.py",
    "test_one_failover.py",
    "test_without_a_computer.py",
    "test_one_application.py",
    "test_phones.py",
    "test_volume_homes.py",
)


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    items.sort(key=lambda test: test.path.name not in LONGEST_FILES)


@pytest.fixture(scope="session")
def removed_at_the_end(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    """With the last lab, its images go, too. The next file would have to load them again."""
    yield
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


@pytest.fixture(scope="module")
def as_found(lab: Lab) -> dict[str, dict[str, str]]:
    """Each phone as it was before cloudlet."""
    return {phone: {**docker_inventory(lab, phone), **snapshot(lab, phone)} for phone in PHONES}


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
