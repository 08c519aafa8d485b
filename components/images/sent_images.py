"""Sends the images of all stacks from this computer to the phones, as the phones join the swarm.

Otherwise each phone would pull its images through the lab's uplink, and only when a service starts.
"""

from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from typing import Any, NotRequired, TypedDict

import pulumi
from pulumi.dynamic import CreateResult, DiffResult, Resource, UpdateResult

from components.dynamic import Provider, echo_once
from components.dynamic.props import REPLACED, HostProps
from components.pulumi_compat import recorded_inputs
from components.remote.logins import connect
from components.remote.ssh import Host, PhoneError
from components.services.activity import busy

from . import arrivals
from .receiver import Receiver
from .sending import send
from .wanted import ImageTransfer

# Prints the route from the phone to this computer.
_ROUTE_COMMAND = 'ip route get "$(echo "${SSH_CONNECTION%% *}" | cut -d % -f 1)"'


class _ImageProps(TypedDict):
    image: str
    phones: list[str]
    tasks: float


class _Outputs(TypedDict):
    images: list[_ImageProps]
    replaced: NotRequired[list[str]]


class _Inputs(_Outputs):
    logins: dict[str, str]  # by image (secret)
    phones: list[HostProps]
    mirror: str  # the lab's, or empty


class SentImagesProvider(Provider):
    """Sends only images that are new in the lab, or that a replaced phone needs."""

    def diff(self, _id: str, _olds: _Outputs, _news: _Inputs) -> DiffResult:
        more = _due_images(_olds, _news)
        if more:
            names = ", ".join(transfer["image"] for transfer in more)
            echo_once(f"images: your computer sends {names} to phones that lack it")
        return DiffResult(changes=bool(more) or REPLACED in _olds)

    def create(self, props: _Inputs) -> CreateResult:
        _send(props, [transfer for transfer in props["images"] if transfer["phones"]])
        return CreateResult("images", {"images": props["images"]})

    def update(self, _id: str, _olds: _Outputs, _news: _Inputs) -> UpdateResult:
        _send(_news, _due_images(_olds, _news))
        return UpdateResult({"images": _news["images"]})


def _due_images(olds: _Outputs, news: _Inputs) -> list[_ImageProps]:
    """Returns the images that are new or that a replaced phone needs, with their target phones."""
    # Prefer the recorded inputs: the outputs lack an image if a run had nothing to send.
    known = {transfer["image"] for transfer in (recorded_inputs() or olds)["images"]}
    due: list[_ImageProps] = []
    for transfer in news["images"]:
        phones = transfer["phones"]
        if transfer["image"] in known:
            phones = [phone for phone in phones if phone in olds.get(REPLACED, ())]
        if phones:
            due.append({**transfer, "phones": phones})
    return due


class SentImages(Resource, module="cloudlet", name="SentImages"):
    """The resource that sends all images to the phones. A service waits only for its own image."""

    def __init__(
        self,
        name: str,
        *,
        images: Sequence[ImageTransfer],
        logins: Mapping[str, pulumi.Input[str]],
        phones: Sequence[pulumi.Input[dict[str, Any]]],
        mirror: str,
        opts: pulumi.ResourceOptions | None = None,
    ) -> None:
        inputs = {
            "images": [
                {"image": transfer.image, "phones": list(transfer.phones), "tasks": transfer.tasks}
                for transfer in images
            ],
            "logins": dict(logins),
            "phones": list(phones),
            "mirror": mirror,
        }
        super().__init__(SentImagesProvider(), name, inputs, opts)


def _send(props: _Inputs, images: Sequence[_ImageProps]) -> None:
    names = [transfer["image"] for transfer in images]
    arrivals.expect(names)
    hosts = [Host.from_inputs(phone) for phone in props["phones"]]
    receivers = {host.name: Receiver(host) for host in hosts}
    try:
        if not images or not _is_on_same_network(hosts):
            return
        logins = props["logins"]
        wanted = [
            ImageTransfer(
                image=transfer["image"],
                phones=transfer["phones"],
                tasks=int(transfer["tasks"]),
                login=logins.get(transfer["image"], ""),
            )
            for transfer in images
        ]
        with busy():
            send(wanted, receivers, props["mirror"])
    finally:
        for name in names:
            arrivals.resolve(name, is_there=False)
        for receiver in receivers.values():
            receiver.close()


def _is_on_same_network(phones: Iterable[Host]) -> bool:
    """Returns whether this computer is on the phones' network. From elsewhere, each image would
    cross the lab's internet connection once for each phone."""
    for phone in phones:
        with suppress(PhoneError), connect(phone) as session:
            route = session.run(_ROUTE_COMMAND)
            return route.status == 0 and " via " not in route.stdout
    return False
