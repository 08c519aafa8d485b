"""Runs the dynamic provider of Pulumi's Python SDK, until a signal ends it.

This replaces Pulumi's script `pulumi-resource-pulumi-python`, which also runs `pulumi.dynamic`.
"""

import runpy

from cloudlet.toolchain.stand_ins.plugin import lifetime

if __name__ == "__main__":
    lifetime.take_name("resource")
    lifetime.end_on_signal(last=lifetime.run_atexit)
    runpy.run_module("pulumi.dynamic", run_name="__main__", alter_sys=True)
