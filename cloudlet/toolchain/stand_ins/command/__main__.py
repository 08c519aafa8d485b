"""Entry of the command plugin. Its argument is the address of the engine."""

import logging
import sys
from collections.abc import Sequence
from importlib import metadata
from typing import Final

from pulumi.runtime.proto.provider_pb2_grpc import add_ResourceProviderServicer_to_server

from cloudlet.toolchain.stand_ins.command.servicer import CommandProvider
from cloudlet.toolchain.stand_ins.plugin import lifetime, serving
from cloudlet.toolchain.stand_ins.plugin.engine_log import EngineLog

# The engine bounds parallel work itself (--parallel); each worker is a thread, made when needed.
_WORKERS: Final = 256


def main(arguments: Sequence[str]) -> None:
    """Serve until the engine ends this process."""
    lifetime.end_with_engine()
    # paramiko reports every dropped connection with a traceback; ours is in the error.
    logging.getLogger("paramiko").setLevel(logging.CRITICAL)
    log = EngineLog(serving.engine_address(arguments))
    provider = CommandProvider(version=metadata.version("pulumi-command"), log=log)
    server = serving.start(add_ResourceProviderServicer_to_server, provider, workers=_WORKERS)
    server.wait_for_termination()


if __name__ == "__main__":
    main(sys.argv[1:])
