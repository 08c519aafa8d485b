"""A backup says whether the data that it leaves out matters."""

from pathlib import Path

import pytest
import yaml

from cloudlet.operations.backup import left_out
from components.storage.volumes.scan_model import Copy
from tests.support.swarm_answers import service

SHOP = Path(__file__).parents[4] / "stacks" / "go_coffee.yml"


@pytest.mark.parametrize(
    ("name", "verdict"),
    [("rabbitmq", "a restore does not need them"), ("web", "mount a named volume there")],
)
def test_an_unnamed_volume_is_harmless_only_if_its_service_says_so(name, verdict):
    user = service(f"shop_{name}")
    user["Spec"]["Labels"] |= yaml.safe_load(SHOP.read_text())["services"][name]["deploy"]["labels"]
    copy = Copy(volume="a" * 64, phone="phone-1", users=frozenset({f"shop_{name}"}))
    (line,) = left_out.describe([user], [copy], ())
    assert verdict in line


def test_the_versions_of_a_released_folder_are_not_listed_as_forgotten_data():
    copies = [Copy(volume=name, phone="a") for name in ("app_dir-src.release", "app_dir-src")]
    assert left_out.describe([], copies, ()) == [
        "the volume app_dir-src on a, which no stack names"
    ]
