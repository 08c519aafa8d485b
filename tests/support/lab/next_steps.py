"""Follows the advice of a refusal, for the application of ``sqlite_app``."""

import subprocess
import sys

from tests.support.advised import advised, arguments
from tests.support.lab import sqlite_app as app
from tests.support.lab.harness import ROOT
from tests.support.lab.versioned_app import refusals

# `cloudlet`, except that `up` does not start the phones of the lab dev.
CLOUDLET = """
import runpy
from cloudlet import first_up
from cloudlet.simulator import commands
commands.up = first_up.install = lambda *_: True
runpy.run_module("cloudlet", run_name="__main__")
"""


def command(lab, *words):
    file = f"PULUMI_OPTION_CONFIG_FILE={lab.config}"
    return ["env", "STACK=dev", file, sys.executable, "-c", CLOUDLET, *words]


def follow(lab, output, purpose):
    """Runs the command that the message names for this purpose."""
    (line,) = advised(output, f"{purpose}[^`]*``")
    words = command(lab, *arguments(line), "--yes")
    subprocess.run(words, cwd=ROOT, env=lab.environment, timeout=lab.seconds, check=True)


def assert_serves(lab, version, rows):
    assert (app.rows(), app.version(), refusals(lab)) == (rows, version, [])
