"""Empties a service's anonymous volumes for `up --renew`, so that Docker fills them from its image.
Their files are set aside, because an image's ``VOLUME`` may hold a database."""

import os
from collections.abc import Generator
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path

from components.compose import slots
from components.compose.folders.data_folders import key_of
from components.dynamic import echo_once
from components.project import run_options
from components.project.hints import hint
from components.remote import host_cache
from components.remote.engine_api import Engine
from components.remote.ssh import PhoneError
from components.remote.swarm_objects import ServiceSpec
from components.services import holds, job_runs, stopping
from components.services.holds import Hold
from components.services.specs.disk_marks import mounts_of
from components.services.specs.docker_spec import stack_of

from . import in_swarm, replacing


def anonymous_volumes(spec: ServiceSpec) -> dict[str, str]:
    """Returns the path of each volume that cloudlet has named for the service."""
    prefix = f"{stack_of(spec)}_"
    return {
        source: mount["Target"]
        for mount in mounts_of(spec)
        for name in [prefix + key_of(f"{spec['Name'].removeprefix(prefix)}{mount['Target']}", "of")]
        if slots.split(source := str(mount.get("Source", "")))[0] == name
    }


def wanted(spec: ServiceSpec) -> list[str]:
    """Returns the service's volumes that this run renews."""
    names = os.environ.get(run_options.RENEW, "").split()
    if not names or spec["Name"] in run_options.current().renewed.split():
        return []
    return [*anonymous_volumes(spec)] if {spec["Name"], stack_of(spec)} & {*names} else []


def advice(spec: ServiceSpec) -> str:
    """Returns a possible reason why a new build fails; empty without anonymous volumes."""
    paths = ", ".join(dict.fromkeys(anonymous_volumes(spec).values()))
    return paths and (
        f"an anonymous volume keeps the files of an earlier image in {paths}; if that hides new "
        f"dependencies, `{hint('up', renew=spec['Name'])}` sets all those files aside, also any "
        "data among them, and starts with the image's"
    )


def renew(manager: Engine, spec: ServiceSpec) -> bool:
    """Stops the users of the :func:`wanted` volumes, and empties these. Returns whether there are
    any; the caller must then send ``spec``, all within :func:`resuming_users`."""
    if not (volumes := wanted(spec)):
        return False
    stop = partial(holds.begin, hold=Hold.RENEWAL)
    for name, user in in_swarm.services_of(manager, volumes).items():
        job_runs.stop(manager, name, stop)
        stopping.await_no_tasks(manager, user)
    hosts, homes = host_cache.all_hosts(manager), in_swarm.homes(manager)
    for volume in volumes:
        for host in (hosts[phone] for phone in homes.get(volume, hosts) if phone in hosts):
            if replacing.room(host, volume).used:
                new = replacing.VolumeReplacement(volume=volume, stack=stack_of(spec), host=host)
                replacing.replace([new], partial(replacing.stage_empty, host, volume), echo_once)
    return True


@contextmanager
def resuming_users(manager: Engine, spec: ServiceSpec) -> Generator[None]:
    """Starts the services that :func:`renew` has stopped when the block ends or fails. Earlier,
    their images would have filled the volumes."""
    volumes = wanted(spec)
    try:
        yield
    except Exception:
        if volumes:
            # A second failure must not hide the first.
            with suppress(PhoneError):
                in_swarm.resume(manager, volumes, Hold.RENEWAL)
        raise
    if volumes:
        in_swarm.resume(manager, volumes, Hold.RENEWAL)
        # Not after a failure, because the old image may then have filled the volumes again.
        _record(spec["Name"])


def _record(service: str) -> None:
    if log := run_options.current().renewal_log:
        with Path(log).open("a", encoding="utf-8") as file:
            file.write(f"{service}\n")
