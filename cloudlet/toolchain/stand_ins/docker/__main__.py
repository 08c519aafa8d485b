"""Entry point of the Docker plugin. Its argument is the address of Pulumi's engine."""

import sys
from collections.abc import Sequence
from importlib import metadata
from typing import Final

from pulumi.runtime.proto.provider_pb2_grpc import add_ResourceProviderServicer_to_server

from cloudlet.toolchain.stand_ins.docker.server import Server
from cloudlet.toolchain.stand_ins.plugin import lifetime, serving
from cloudlet.toolchain.stand_ins.plugin.engine_log import EngineLog

_WORKERS: Final = 32


def main(arguments: Sequence[str]) -> None:
    """Serves requests until Pulumi's engine stops this process."""
    log = EngineLog(serving.engine_address(arguments))
    provider = Server(version=metadata.version("pulumi-docker"), log=log)
    lifetime.take_name("resource")
    lifetime.end_on_signal(provider.close)
    lifetime.end_at_failed_check()
    server = serving.start(add_ResourceProviderServicer_to_server, provider, workers=_WORKERS)
    server.wait_for_termination()


if __name__ == "__main__":
    main(sys.argv[1:])
