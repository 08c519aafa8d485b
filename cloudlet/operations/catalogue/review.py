"""Finds what a user should know about a template before it runs."""

from __future__ import annotations

import platform
import re
from collections.abc import Collection, Mapping
from concurrent.futures import ThreadPoolExecutor

from cloudlet.operations.configuration import image_tags
from cloudlet.operations.errors import OperationError
from cloudlet.toolchain.layout import current_layout
from components import config
from components.compose import StackSpec
from components.compose.received import received
from components.images import architecture, lab_images
from components.images.registry_login import login_for
from components.project.hints import DEFAULT_STACK

from . import trusted_proxies

_USUAL_PHONE = "aarch64"
# The group is the major version. A tag without one means the newest.
_POSTGRES = re.compile(r"(?:docker\.io/)?(?:library/)?postgres(?::(\d*)[^@]*)?(?:@.*)?")
# https://github.com/docker-library/postgres/pull/1259
_FIRST_WITH_NEW_PATH = 18
_OLD_PATH = "/var/lib/postgresql/data"


def plain_addresses(spec: StackSpec, hosts: Collection[str]) -> list[str]:
    """Warnings about variables that have one of the stack's ``hosts`` without HTTPS."""
    return [
        f"{name} of {service.name} has http://{host}, but this name serves only HTTPS, on port "
        "443; correct the address in the application's files"
        for service in spec.services.values()
        for name, value in service.environment.items()
        for host in hosts
        if f"http://{host}" in value
    ]


def unused_secrets(spec: StackSpec, stack: config.StackConfig) -> list[str]:
    """A warning about the stack's own secrets that protect nothing."""
    values = {name: secret.get_secret_value() for name, secret in stack.secrets.items()}
    given = received(spec, values.values())
    unused = [f"{stack.name}.{name}" for name in sorted(values) if values[name] not in given]
    line = (
        f"no service gets the secret{'s' * (len(unused) > 1)} {', '.join(unused)}, so a login or "
        "protection may be missing; if the application needs a secret, write it under the "
        "service's environment"
    )
    return [line] if unused else []


def unused_hosts(spec: StackSpec, hosts: Collection[str], lines: Collection[str]) -> list[str]:
    """A warning if the ``lines`` of ``.env`` have the stack's ``hosts``, but no service has one."""
    line = (
        f"no service gets {', '.join(lines)} of .env, so the application does not know its "
        "address; if it needs the address, write the variable under the service's environment"
    )
    return [line] if lines and hosts and not received(spec, hosts) else []


def distrusted_proxy(spec: StackSpec, pool: str) -> list[str]:
    """Warnings about variables that list trusted proxies, but not the lab's."""
    return [
        f"{name} of {service.name} does not trust the lab's proxy; add {pool} to it in the "
        "application's files"
        for service in spec.services.values()
        for name, value in service.environment.items()
        if trusted_proxies.in_variable(name, value, pool) != value
    ]


def old_postgres_path(spec: StackSpec) -> list[str]:
    """Warnings about PostgreSQL's official image with a volume where it no longer keeps data."""
    return [
        f"{service.name} has its volume at {_OLD_PATH}, with which PostgreSQL "
        f"{_FIRST_WITH_NEW_PATH} and later does not start; mount the volume at "
        "/var/lib/postgresql, or, if it has data already, write the data's version as the "
        "image's tag"
        for service in spec.services.values()
        if (image := _POSTGRES.fullmatch(service.image))
        and int(image[1] or _FIRST_WITH_NEW_PATH) >= _FIRST_WITH_NEW_PATH
        and "PGDATA" not in service.environment
        and any(mount.target.rstrip("/") == _OLD_PATH for mount in service.mounts)
    ]


def _likely_processors(lab: config.LabConfig) -> dict[str, str]:
    """Simulated phones log in with a generated key, and have this computer's processor."""
    if lab.name == DEFAULT_STACK and current_layout().generated in lab.ssh.private_key_file.parents:
        return {"the simulated phones": platform.machine()}
    return {"most phones": _USUAL_PHONE}


def images(spec: StackSpec, lab: config.LabConfig, processors: Mapping[str, str]) -> list[str]:
    """Warnings about images. ``processors`` are by phone, and empty before the first `up`.

    Raises:
        OperationError: no phone can run one of the images.
    """

    def ask(image: str) -> tuple[str, ...] | str:
        try:
            login = login_for(image, lab.logins)
            return image_tags.resolve(image, lab.engine.registry_mirror, login).platforms
        except OperationError as error:
            return str(error)

    # A registry must not get a secret as part of a name.
    wanted = sorted(
        image
        for image in lab_images.pulled_images({spec.name: spec})
        if "@" not in image and not any(each in image for each in lab.secret_values)
    )
    with ThreadPoolExecutor(max_workers=8) as pool:
        answers = dict(zip(wanted, pool.map(ask, wanted), strict=True))
    warnings: list[str] = []
    for image, platforms in answers.items():
        if isinstance(platforms, str):
            warnings.append(f"cloudlet cannot check now whether the phones run {platforms}")
            continue
        lacking = [
            f"{phone} ({processor})"
            for phone, processor in (processors or _likely_processors(lab)).items()
            if platforms and not any(architecture.may_run(processor, each) for each in platforms)
        ]
        line = f"image {image} exists for {', '.join(platforms)} only, not for {', '.join(lacking)}"
        if lacking and len(lacking) == len(processors) == len(lab.phones):
            raise OperationError(f"{line}; choose a different application")
        if lacking:
            warnings.append(f"{line}; keep it off such phones with deploy.placement.constraints")
    return warnings
