"""Entry point of the language host. Its argument is the address of Pulumi's engine."""

import sys
from collections.abc import Sequence

from cloudlet.toolchain.stand_ins.plugin import lifetime


def main(arguments: Sequence[str]) -> None:
    """Serves requests until Pulumi's engine stops this process."""
    lifetime.fork_program()
    # gRPC does not survive a fork.
    from pulumi.runtime.proto import language_pb2_grpc  # noqa: PLC0415

    from cloudlet.toolchain.stand_ins.language_host.host import LanguageHost  # noqa: PLC0415
    from cloudlet.toolchain.stand_ins.plugin import serving  # noqa: PLC0415
    from cloudlet.toolchain.stand_ins.plugin.engine_log import EngineLog  # noqa: PLC0415

    lifetime.end_on_signal(last=lifetime.run_atexit)
    address = serving.engine_address(arguments)
    host = LanguageHost(engine=address, log=EngineLog(address))
    server = serving.start(language_pb2_grpc.add_LanguageRuntimeServicer_to_server, host, workers=4)
    try:
        host.run_programs()
    finally:
        server.stop(None)


if __name__ == "__main__":
    main(sys.argv[1:])
