"""Forwards a local port to the reverse proxy of the simulated lab ``dev``, for ``*.localhost``.

A separate container does the forwarding, because Docker cannot add a port to an existing phone's
container, and a lab whose services have no hostnames should not occupy this port.
"""

from collections.abc import Sequence

from cloudlet.simulator import machine_images, ports
from cloudlet.simulator.docker import DockerCli
from cloudlet.simulator.images.catalogue import Image
from cloudlet.simulator.images.needed import CADDY
from cloudlet.simulator.system import Log
from cloudlet.simulator.topology import LABEL, SimulatedLab
from components.project.localhost import ADDRESS, PORT

_RELAY = """
import asyncio, contextlib, sys

async def copy(reader, writer):
    with contextlib.closing(writer):
        while data := await reader.read(65536):
            writer.write(data)
            await writer.drain()

async def relay(from_browser, to_browser):
    with contextlib.closing(to_browser), contextlib.suppress(OSError):
        from_phone, to_phone = await asyncio.open_connection(sys.argv[1], 80)
        await asyncio.gather(copy(from_browser, to_phone), copy(from_phone, to_browser))

async def main():
    await (await asyncio.start_server(relay, "0.0.0.0", 80)).serve_forever()

asyncio.run(main())
"""


def ensure(docker: DockerCli, lab: SimulatedLab, log: Log, images: Sequence[Image]) -> None:
    """Forwards a local port to the lab ``dev`` if it runs a reverse proxy. Raises LabError."""
    if lab.loopback != ADDRESS or CADDY not in images:
        return
    name = f"{lab.network}-web-port"
    container = docker.of_lab(lab.name).get(name)
    if container and container.running:
        return
    ports.require_free(docker, ADDRESS, [PORT])
    if container:
        docker.run("rm", "--force", "--volumes", name)
    docker.run(
        *("run", "--detach", "--init", "--restart=unless-stopped", f"--name={name}"),
        f"--label={LABEL}={lab.name}",
        f"--network={lab.network}",
        f"--ip={lab.gateway.removesuffix('1')}4",
        f"--publish={ADDRESS}:{PORT}:80",
        machine_images.ensure_phone(docker, log),
        *("python3", "-c", _RELAY, lab.phone(1).address),
    )
