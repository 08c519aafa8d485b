"""A fake phone behind a real SSH server, for commands that stream."""

import contextlib
import math
import re
import threading
from unittest.mock import patch

import paramiko

from components.remote import shell
from components.remote.ssh import Host
from tests.support import ssh_server
from tests.support.fake_phone import wait_for
from tests.support.keys import private_key
from tests.support.volume_phone import DOCKER


class WiredPhone:
    """A phone with the volume ``music``. Its connection breaks after ``limit`` bytes, and it calls
    ``before_put`` when cloudlet has made its plan."""

    def __init__(self, phone):
        self.phone, self.host = phone, None
        self.volume = phone.root / "var/lib/docker/volumes/music/_data"
        self.volume.mkdir(parents=True)
        self.limit, self.moved, self.commands = math.inf, 0, []
        self.before_put = self.on_stop = lambda: None
        self.is_stopped = False
        for name, body in {"docker": DOCKER, "sudo": 'shift; exec "$@"', "sync": ""}.items():
            phone.program(name, body)

    def set_aside(self):
        return sorted(self.volume.parents[1].glob("music.moved-*/_data"))

    def answer(self, line):
        return ssh_server.Answer(program=lambda channel: self._run(line, channel))

    def _run(self, line, channel):
        if " put " in line:
            self.before_put()
        process = self.phone.logged_in(line)
        self.commands.append(process)

        def pump(read, send, end):
            with contextlib.suppress(OSError, EOFError):
                while piece := read(32768):
                    room = self.limit - self.moved
                    self.moved += len(piece)
                    send(piece[: max(0, min(len(piece), room))])
                    if len(piece) > room:
                        channel.get_transport().close()
                        break
            with contextlib.suppress(OSError):
                end()

        def feed(piece):
            process.stdin.write(piece)
            process.stdin.flush()

        threading.Thread(target=pump, args=(channel.recv, feed, process.stdin.close)).start()
        pump(process.stdout.read1, channel.sendall, process.stdout.close)
        with process.stderr:
            errors = process.stderr.read()
        status = process.wait()
        channel.sendall_stderr(errors)
        return status

    def has_ended(self):
        return wait_for(lambda: all(each.poll() is not None for each in self.commands))

    def beside(self):
        return sorted(each.name for each in self.volume.parent.iterdir())

    @contextlib.contextmanager
    def served(self, folder):
        key = paramiko.PKey.from_path(private_key(folder / "host"))
        script = shell.script

        def with_own_folders(*arguments):
            text = script(*arguments).replace("=/run/", f"={self.phone.root}/run/")
            # A phone that this one replaces may have put in its own folder.
            return re.sub(r":-[^}\n]*(/var/lib/docker})", rf":-{self.phone.root}\1", text)

        with (
            patch.object(shell, "script", with_own_folders),
            ssh_server.phone(self.answer, key=key) as served,
        ):
            own = str(private_key(folder / "id"))
            self.host = Host(
                name="phone-7", host="127.0.0.1", port=served.port, user="u", key_file=own
            )
            yield self
