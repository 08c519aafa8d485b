"""Puts the imitated world in the place of cloudlet's clock, threads and connections."""

import sys
from contextlib import ExitStack, contextmanager, nullcontext
from types import SimpleNamespace
from unittest.mock import patch

from cloudlet.operations import labs
from cloudlet.operations.backup import archive
from cloudlet.operations.lifecycle import take_over
from cloudlet.operations.volumes import homes, volume_files
from components.base import polling
from components.project import hints
from components.remote import parallel
from components.storage.downgrades import image_records
from components.storage.failover import failover_resources
from components.storage.updates import services, watching
from components.storage.updates.swarm_lab import SwarmLab
from components.storage.volumes import capture, on_phones

# The modules whose clock, threads, connections and output are imitated.
PACKAGES = (
    *(f"components.storage.{name}." for name in ("volumes", "backups", "downgrades")),
    "components.storage.failover.",
    *(f"cloudlet.operations.{name}." for name in ("volumes", "backup", "failover")),
    "components.storage.updates.data",
)
# The phones' program gets its world through its interfaces.
ON_PHONES = "components.storage.failover.program"


def _same_thread(target, **_):
    return SimpleNamespace(start=target)


def _update_service(manager, name, spec, _login):
    manager.post(f"/services/{name}/update", spec)


class Wiring:
    """Connects cloudlet's modules to whichever ``computer`` it has. Patching takes longer than a
    life, so many lives share one wiring."""

    computer = None

    def _method(self, name):
        def call(*arguments, **options):
            return getattr(self.computer, name)(*arguments, **options)

        return call

    @contextmanager
    def in_place(self, find_homes):
        clock = {name: self._method(name) for name in ("time", "monotonic", "sleep")}
        everywhere = {
            "time": SimpleNamespace(**clock),
            "connect": nullcontext,
            "exclusive": lambda *_: nullcontext(),
            "await_tasks": lambda _: None,
            **dict.fromkeys(("echo", "echo_once", "show"), self._method("echo")),
            **{
                name: self._method(name)
                for name in (
                    *("confirm", "engine", "any_manager", "manager_of"),
                    *("wait_until", "wait_restarted"),
                )
            },
        }
        patches = [
            (module, name, imitation)
            for path, module in list(sys.modules.items())
            if path.startswith(PACKAGES) and not path.startswith(ON_PHONES)
            for name, imitation in everywhere.items()
            if hasattr(module, name)
        ]
        stopping = SimpleNamespace(
            await_no_tasks=self._method("await_no_tasks"), await_no_containers=lambda *_: None
        )
        patches += [
            (polling.clock, "now", self._method("monotonic")),
            (polling.clock, "sleep", self._method("sleep")),
            (labs, "any_manager", self._method("any_manager")),
            (on_phones, "run", self._method("run")),
            (image_records, "run_script", self._method("run_script")),
            (take_over, "refuse_old", lambda _: None),
            (parallel, "Thread", _same_thread),
            # The "file" of a backup is its volume's files.
            (archive, "contents", lambda file, _, wanted: [(it, [[file.copy()]]) for it in wanted]),
            (failover_resources, "_install", self._method("install")),
            (volume_files, "unpack", self._method("unpack")),
            (capture, "sending", self._method("sending")),
            (watching, "watch", self._method("watch")),
            (SwarmLab, "put_back", self._method("put_back")),
            (services, "stopping", stopping),
            (services, "update_service", _update_service),
            (services, "wait_converged", lambda *_, **__: self.computer.wait_restarted()),
            (homes, "find_homes", find_homes),
            (hints, "lab_folder", lambda: None),
            (hints, "is_checkout", lambda _: True),
        ]
        with ExitStack() as stack:
            for module, name, imitation in patches:
                stack.enter_context(patch.object(module, name, imitation))
            yield self
