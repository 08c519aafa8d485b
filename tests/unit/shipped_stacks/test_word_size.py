"""The replicas of stacks/database cannot read each other's data across 32 and 64 bits."""

from __future__ import annotations

from pathlib import Path

import pytest
from pulumi.output import UNKNOWN

from components.compose import load
from components.stacks.compatibility import problems

FILE = Path(__file__).parents[3] / "stacks" / "database" / "stack.yml"


def planned(*processors: object) -> list[str]:
    """The plan's errors before the images are built. The first three phones have the database."""
    spec = load(
        FILE.read_text(),
        source="stack.yml",
        stack="data",
        builds=True,
        variables={"POSTGRES_PASSWORD": "a-long-password"},
        read=lambda path: (FILE.parent / path).read_bytes(),
    )
    services = {
        name: {
            "platforms": UNKNOWN,
            "constraints": list(service.placement.constraints),
            "same_word_size": name in spec.same_word_size,
        }
        for name, service in spec.services.items()
    }
    nodes = [
        {
            "name": f"phone-{number}",
            "role": "manager",
            "labels": {"database": "true"} if number <= 3 else {},
            "architecture": processor,
        }
        for number, processor in enumerate(processors, start=1)
    ]
    return problems({"stack": "data", "services": services, "nodes": nodes})


def test_the_plan_refuses_a_database_on_32_bit_and_64_bit_phones() -> None:
    assert planned("armv7l", "aarch64", "armv8l") == [
        "stacks.data: services.replicas: x-cloudlet-same-word-size: 32-bit phones (phone-1, "
        "phone-3) and 64-bit phones (phone-2) cannot read each other's data; change the phones' "
        "labels or the service's constraints, so that only one of these groups runs the service"
    ]


@pytest.mark.parametrize(
    "processors",
    [
        ("aarch64", "aarch64", "aarch64", "armv7l"),
        ("armv7l", "armv8l", "armv7l"),
        ("aarch64", UNKNOWN, "aarch64"),
    ],
)
def test_only_the_known_processors_of_its_own_phones_count(processors: tuple[object, ...]) -> None:
    assert planned(*processors) == []
