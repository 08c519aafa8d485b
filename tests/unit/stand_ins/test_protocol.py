"""A plugin needs Pulumi's protocol, and only the language host needs the SDK."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import cloudlet

PROGRAM = """
from cloudlet.toolchain.stand_ins import protocol
protocol.without_sdk()
from pulumi.runtime.proto import language_pb2
import pulumi, sys
assert not hasattr(pulumi, "Output") and "pulumi.resource" not in sys.modules
protocol.with_sdk()
import pulumi
from pulumi.runtime.proto import language_pb2 as again
assert again is language_pb2 is pulumi.runtime.proto.language_pb2
print(pulumi.Output.__name__)
"""


def test_the_sdk_comes_when_it_is_asked_for_and_with_the_same_protocol() -> None:
    done = subprocess.run(
        [sys.executable, "-c", PROGRAM],
        cwd=Path(cloudlet.__file__).parents[1],
        capture_output=True,
        text=True,
        check=False,
    )
    assert (done.stdout, done.stderr) == ("Output\n", "")
