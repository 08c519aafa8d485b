"""A phone's model, processor, memory and so on, as a resource that ``pulumi refresh`` updates."""

from typing import Any, TypedDict

import pulumi
from pulumi.dynamic import CreateResult, DiffResult, ReadResult, Resource, UpdateResult

from components.dynamic import Provider, echo_once
from components.dynamic.props import HostProps
from components.remote.ssh import Host, PhoneError

from . import docker_faults
from .survey import cached_survey, read_facts

# These change all the time, so a refresh keeps the old values: otherwise every plan after it would
# show changes. `make status` shows the present values.
VARYING = ("free_disk_mb", "battery_percent", "battery_decidegrees")


class _Inputs(TypedDict):
    phone: HostProps


class _Outputs(_Inputs):
    facts: dict[str, str]  # as survey.sh prints them


class FactsProvider(Provider):
    """Reads a phone's hardware and software facts. A refresh skips free disk and battery values."""

    updates = ("phone",)

    def create(self, props: _Inputs) -> CreateResult:
        host = Host.from_inputs(props["phone"])
        facts = _facts(host)
        _warn_of_docker(facts)
        return CreateResult(host.name, {**props, "facts": facts})

    def read(self, id_: str, props: _Outputs) -> ReadResult:
        seen = cached_survey(Host.from_inputs(props["phone"]))
        recorded = props["facts"]
        reported = dict(seen.facts) if seen else dict[str, str]()
        # A fact that the phone did not report, as when Docker is off, keeps its last value.
        facts = {
            **recorded,
            **reported,
            **{key: recorded[key] for key in VARYING if key in recorded},
        }
        return ReadResult(id_, {**props, "facts": facts})

    def diff(self, _id: str, _olds: _Outputs, _news: _Inputs) -> DiffResult:
        _warn_of_docker(_olds["facts"])
        return super().diff(_id, _olds, _news)

    def update(self, _id: str, _olds: _Outputs, _news: _Inputs) -> UpdateResult:
        return UpdateResult({**_news, "facts": _facts(Host.from_inputs(_news["phone"]))})


class Facts(Resource, module="cloudlet", name="Facts"):
    """A phone's hardware and software ``facts``, as strings with the keys :data:`survey.FACTS`.
    Battery facts are absent without a battery. ``can_encrypt`` (overlay encryption) is absent if
    the kernel config is unreadable. Free disk space and battery values are from the last `up` that
    read the phone."""

    facts: pulumi.Output[dict[str, str]]

    def __init__(
        self,
        name: str,
        *,
        phone: pulumi.Input[dict[str, Any]],
        opts: pulumi.ResourceOptions | None = None,
    ) -> None:
        super().__init__(FactsProvider(), name, {"phone": phone, "facts": None}, opts)


def _warn_of_docker(facts: dict[str, str]) -> None:
    # One line for all phones with this version.
    if fault := docker_faults.known_fault(facts.get("docker_version", "")):
        echo_once(fault)


def _facts(host: Host) -> dict[str, str]:
    facts = read_facts(host)
    if "architecture" not in facts:
        raise PhoneError(
            f"{host.name}: Docker does not answer; read `/var/log/docker.log` or `journalctl "
            "-u docker` on the phone"
        )
    return facts
