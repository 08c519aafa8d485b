"""The daemon that runs the failover agents of all stacks, and handles their requests."""

import asyncio
import fcntl
import os
import signal
import socket
import sys
import traceback
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path

from .. import requests
from ..agent import Agent
from ..interfaces import FailoverError, World
from ..state import NEVER, StackSettings
from . import PLACE, RUN, SOCKET, client, files
from .blocking import entries, read_line, replace_text
from .btrfs import BtrfsStore
from .docker import DockerSwarm
from .nftables import NftablesFence
from .scheduler import AsyncioScheduler
from .ssh import SshPeers
from .volumes import DockerVolumes

# Threads start on demand. The limit is high, because a lease must never wait for a thread.
THREADS = 256


class StackRunner:
    """One stack's failover agent, with its log file and status file."""

    def __init__(self, settings: StackSettings) -> None:
        self._settings = settings
        self._run = Path(RUN, settings.stack)
        self._run.mkdir(mode=0o700, parents=True, exist_ok=True)
        self._scheduler = AsyncioScheduler()
        self._published = NEVER
        root = files.docker_root()
        image = root / "cloudlet-failover" / f"{settings.stack}.btrfs"
        store = BtrfsStore(settings, image, self._run)
        world = World(
            scheduler=self._scheduler,
            memory=files.FileMemory(Path(PLACE, "stacks", settings.stack), self._run),
            peers=SshPeers(settings, store, self._answer_self),
            swarm=DockerSwarm(settings),
            store=store,
            volumes=DockerVolumes(settings, root / "volumes", store),
            fence=NftablesFence(settings),
        )
        self.agent = Agent(settings, world)

    async def _answer_self(self, request: str) -> str:
        return await requests.answer_phone(self.agent, self._settings.phone, request.split(), -1)

    async def watch(self) -> None:
        """Runs one stack's failover agent, and restarts it after a crash, so that the daemon
        survives and the other stacks keep their leases."""
        # Files of the program of an older release.
        for name in entries(self._run):
            if name.endswith((".error", ".lock")) or name.startswith("in_flight.to."):
                (self._run / name).unlink()
        while True:
            try:
                await self.agent.run(self._publish)
            except Exception:  # noqa: BLE001
                self._scheduler.crash = traceback.format_exc()
                await self._publish()
                await asyncio.sleep(self._settings.timers.tick)

    async def _publish(self) -> None:
        agent, now = self.agent, self._scheduler.now()
        if crash := self._scheduler.crash:
            agent.log += crash.splitlines()
            self._scheduler.crash = ""
        lines = [*filter(None, agent.log), *(f"{k}: {it}" for k, it in agent.node.errors.items())]
        with suppress(OSError):
            (self._run / "tick.log").write_text("".join(f"{line}\n" for line in lines))
            if now - self._published >= self._settings.timers.period:
                replace_text(self._run / "report", requests.report(agent), durable=False)
                self._published = now


class Daemon:
    """Runs the failover agents of all stacks, and a socket for requests. It reads its settings only
    at startup, so `up` restarts it to change them."""

    def __init__(self) -> None:
        protected = files.protected_stacks()
        self._stacks = {settings.stack: StackRunner(settings) for settings in protected}

    async def serve(self) -> None:
        loop = asyncio.get_running_loop()
        loop.set_default_executor(ThreadPoolExecutor(THREADS))
        with _listen() as server:
            async with asyncio.TaskGroup() as tasks:
                for stack in self._stacks.values():
                    tasks.create_task(stack.watch())
                while True:
                    connection, _ = await loop.sock_accept(server)
                    tasks.create_task(self._serve_client(connection))

    async def _serve_client(self, connection: socket.socket) -> None:
        # The client may have ended, as when ssh gives up.
        with connection, suppress(OSError, ValueError):
            connection.setblocking(True)
            request, (stdin,), *_ = await asyncio.to_thread(
                socket.recv_fds, connection, client.REQUEST_BYTES, 1
            )
            try:
                words = request.decode(errors="replace").split("\0")
                answer = client.SUCCESS + (await self._answer(words, stdin)).encode()
            except FailoverError as error:
                answer = client.FAILURE + str(error).encode()
            except Exception:  # noqa: BLE001  one request must not end the daemon
                answer = client.FAILURE + traceback.format_exc().encode()
            finally:
                os.close(stdin)
            connection.sendall(answer)

    async def _answer(self, words: list[str], stdin: int) -> str:
        match words:
            case ["answer", caller, request, stack, *arguments]:
                agent = self._agent(stack)
                return await requests.answer_phone(agent, caller, [request, *arguments], stdin)
            case ["on", stack, *request]:
                return await requests.answer_user(self._agent(stack), request)
            case ["movable"]:
                agents = [stack.agent for stack in self._stacks.values()]
                return "\n".join([await requests.answer_user(it, words) for it in agents])
            case _:
                raise FailoverError("this is no request")

    def _agent(self, stack: str) -> Agent:
        if stack not in self._stacks:
            raise FailoverError(f"this phone does not protect {stack}")
        return self._stacks[stack].agent


def _listen() -> socket.socket:
    Path(SOCKET).unlink(missing_ok=True)
    server = socket.socket(socket.AF_UNIX)
    server.bind(SOCKET)
    # Only root may make requests. Nobody can connect before `listen`.
    Path(SOCKET).chmod(0o600)
    server.listen()
    server.setblocking(False)
    return server


def main() -> int:
    """Runs the failover daemon until the init system stops it."""
    Path(RUN).mkdir(mode=0o700, exist_ok=True)
    with Path(RUN, ".daemon.pid").open("a+") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        _end_orphans(read_line(Path(lock.name)))
        if os.getpgrp() != os.getpid():
            os.setpgrp()
        lock.truncate(0)
        print(os.getpid(), file=lock, flush=True)
        signal.signal(signal.SIGTERM, _stop)
        asyncio.run(_serve())
    return 0


def _stop(*_: object) -> None:
    """Terminates the failover daemon's whole process group; OpenRC would stop only this process. No
    cleanup is needed, because each of the daemon's operations survives a power cut."""
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    os.killpg(0, signal.SIGTERM)
    os._exit(0)


async def _serve() -> None:
    await Daemon().serve()


def _end_orphans(pid: str) -> None:
    """Kills the subprocesses that a killed daemon has left. Its ``pid`` is also their process
    group's id, which Linux does not reuse while the group has members."""
    if pid.isdecimal() and not Path("/proc", pid).exists():
        with suppress(ProcessLookupError):
            os.killpg(int(pid), signal.SIGKILL)


def report_alone(name: str) -> int:
    """Prints the stack ``name``'s failover status from its files, for when the daemon is down."""
    for settings in files.protected_stacks():
        if settings.stack == name:
            print(asyncio.run(requests.answer_user(StackRunner(settings).agent, ["report"])))
            return 0
    print(f"this phone does not protect {name}", file=sys.stderr)
    return 1
