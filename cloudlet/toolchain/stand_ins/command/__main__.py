"""Entry point of the command plugin. Its argument is the address of Pulumi's engine."""

import logging
import sys
from collections.abc import Sequence
from importlib import metadata
from typing import Final

from pulumi.runtime.proto.provider_pb2_grpc import add_ResourceProviderServicer_to_server

from cloudlet.toolchain.stand_ins.command.servicer import CommandProvider
from cloudlet.toolchain.stand_ins.plugin import lifetime, serving
from cloudlet.toolchain.stand_ins.plugin.engine_log import EngineLog

# The engine itself limits parallel work (--parallel); worker threads are created on demand.
_WORKERS: Final = 256


def main(arguments: Sequence[str]) -> None:
    """Serves requests until Pulumi's engine stops this process."""
    lifetime.take_name("resource")
    # pulumi-command 1.2.1 checks its engine, but a failed check does not stop its server.
    lifetime.end_on_signal()
    # paramiko logs a traceback for every dropped connection; the plugin's error already reports it.
    logging.getLogger("paramiko").setLevel(logging.CRITICAL)
    log = EngineLog(serving.engine_address(arguments))
    provider = CommandProvider(version=metadata.version("pulumi-command"), log=log)
    server = serving.start(add_ResourceProviderServicer_to_server, provider, workers=_WORKERS)
    server.wait_for_termination()


if __name__ == "__main__":
    main(sys.argv[1:])
