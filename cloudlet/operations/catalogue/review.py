"""Finds what a user should know about a template before it runs."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from concurrent.futures import ThreadPoolExecutor

from cloudlet.operations.configuration import image_tags
from cloudlet.operations.errors import OperationError
from components import config
from components.compose import StackSpec
from components.images import architecture, lab_images
from components.images.registry_login import login_for

_USUAL_PHONE = "aarch64"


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
            for phone, processor in (processors or {"most phones": _USUAL_PHONE}).items()
            if platforms and not any(architecture.may_run(processor, each) for each in platforms)
        ]
        line = f"image {image} exists for {', '.join(platforms)} only, not for {', '.join(lacking)}"
        if lacking and len(lacking) == len(processors) == len(lab.phones):
            raise OperationError(f"{line}; choose a different application")
        if lacking:
            warnings.append(f"{line}; keep it off such phones with deploy.placement.constraints")
    return warnings
