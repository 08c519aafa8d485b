"""An error that cloudlet words for the user never ends in a traceback."""

import re
from pathlib import Path

import click
import pytest

from cloudlet.cli.root import run
from components.base.user_files import YamlError
from components.images.versions.image_lock import LockError
from components.storage.volumes.scan_model import HomeError

ROOT = Path(__file__).parents[3]
# These run without the package `components.project`, or imitate another program.
STANDALONE = re.compile(r"components/storage/failover/program/|cloudlet/make/|/stand_ins/|/rootfs/")
OTHER_ROOT = re.compile(
    r"^class (\w+)\((?:Exception|(?:Value|OS|Runtime|Type)Error)\)", re.MULTILINE
)


@pytest.mark.parametrize("kind", [LockError, YamlError, HomeError])
def test_a_command_prints_an_error_of_the_library_as_a_message(kind, capsys):
    group = click.Group("cloudlet")

    @group.command()
    def fail():
        raise kind("write something else")

    assert run(group, ["fail"]) == 1
    assert capsys.readouterr().err == "write something else\n"


def test_all_exceptions_have_one_root():
    roots = [
        name
        for package in ("cloudlet", "components")
        for file in (ROOT / package).rglob("*.py")
        if not STANDALONE.search(str(file.relative_to(ROOT)))
        for name in OTHER_ROOT.findall(file.read_text())
    ]
    assert roots == ["CloudletError"]
