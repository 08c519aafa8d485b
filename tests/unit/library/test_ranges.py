"""A lab's file and a program's arguments both take a setting's range from ``base/ranges.py``."""

import ast
from functools import partial
from pathlib import Path

import pytest
from pydantic import TypeAdapter

from components.base import ranges
from components.compose.units import SECOND
from components.config import addresses, fields
from components.config.model import Battery, WrittenSwarm
from components.config.model.phones import WrittenEngine
from components.images.registry import RegistryArgs
from components.images.registry_place import RegistryPlace
from components.members.swarm_init import SwarmSettings
from components.phone import FirewallPorts, PhoneArgs
from components.remote.ssh import Host

ROOT = Path(__file__).parents[3]
HOUR = 3600 * SECOND
HOST = Host(name="a", host="192.168.8.2", port=22, user="user", key_file="key", host_key="")
PHONE = partial(
    PhoneArgs,
    host=HOST,
    address=HOST.host,
    password="",
    private_key=None,
    docker_config={},
    routing="mesh",
)
SWARM = partial(SwarmSettings, address_pool="0.0.0.0/0")


def in_file(model, key):
    return lambda number: model.model_validate({key: number})


def as_duration(setting):
    return lambda duration: TypeAdapter(setting).validate_python(f"{duration // SECOND}s")


def argument(arguments, name):
    return lambda number: arguments(**{name: number})


def registry(port):
    return RegistryArgs(
        place=RegistryPlace(phone="a", address=HOST.host, port=port), phone={}, cache_mb=1
    )


# Each range with its form in a file, its form in a program, and what released programs may pass.
FORMS = [
    ("CEILING", in_file(Battery, "ceiling"), argument(PHONE, "ceiling"), (1, 100)),
    ("DRAIN_BELOW", in_file(Battery, "drainBelow"), argument(PHONE, "drain_below"), (0, 100)),
    ("DRAIN_ABOVE", in_file(Battery, "drainAbove"), argument(PHONE, "drain_above"), (1, 100)),
    (
        "LOG_FILES",
        in_file(WrittenEngine, "logMaxFiles"),
        argument(PHONE, "log_max_files"),
        (1, 100),
    ),
    (
        "PORT",
        TypeAdapter(addresses.PortNumber).validate_python,
        lambda port: FirewallPorts(proxied=(port,)),
        (1, 65535),
    ),
    ("REGISTRY_PORT", TypeAdapter(addresses.RegistryPort).validate_python, registry, (1024, 65533)),
    *(
        (
            "DATA_PATH_PORT",
            in_file(WrittenSwarm, "dataPathPort"),
            argument(arguments, "data_path_port"),
            (1024, 49151),
        )
        for arguments in (PHONE, SWARM)
    ),
    (
        "ADDRESS_POOL_MASK",
        in_file(WrittenSwarm, "addressPoolMask"),
        argument(SWARM, "address_pool_mask"),
        (0, 29),
    ),
    ("HEARTBEAT", as_duration(fields.Heartbeat), argument(SWARM, "heartbeat"), (SECOND, HOUR)),
    (
        "CERTIFICATE_EXPIRY",
        as_duration(fields.Expiry),
        argument(SWARM, "certificate_expiry"),
        (HOUR, 2**63 - 1),
    ),
]


def assert_takes_only(read, bounds):
    step = SECOND if bounds.lowest >= SECOND else 1
    for number in bounds:
        read(number)
    for number in (bounds.lowest - step, bounds.highest + step):
        with pytest.raises(ValueError, match=r"write|or equal to"):
            read(number)


@pytest.mark.parametrize(
    ("name", "file", "program", "released"), FORMS, ids=[form[0] for form in FORMS]
)
def test_both_forms_obey_the_declared_range(name, file, program, released):
    setting = getattr(ranges, name)
    assert_takes_only(file, setting.in_file)
    assert_takes_only(program, setting.in_program)
    for number in (*setting.in_file, *released):
        program(number)


def test_each_range_is_tested():
    declared = {name for name, value in vars(ranges).items() if isinstance(value, ranges.Range)}
    assert declared == {form[0] for form in FORMS}


def test_no_argument_has_an_upper_bound_of_its_own():
    texts = [file.read_text(encoding="utf-8") for file in (ROOT / "components").rglob("*.py")]
    checks = [
        node
        for text in texts
        if "check_range(" in text
        for node in ast.walk(ast.parse(text))
        if isinstance(node, ast.Call) and ast.unparse(node.func) == "check_range"
    ]
    bounds = [ast.unparse(check.args[-1]) for check in checks]
    assert bounds
    assert [bound for bound in bounds if not bound.endswith((".in_program", ".highest"))] == []
