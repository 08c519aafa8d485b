"""Resolves a stack's external networks, secrets and configs by name.

If another stack of the lab creates the object, no lookup is needed, and the object is deleted with
the last stack that uses it. A missing network that no stack creates is created here, and deleted in
the same way, because users cannot run `docker network create` before the swarm exists. A name that
looks like a typo is refused instead: services would run on different networks, and could not reach
each other.
"""

from contextlib import suppress
from dataclasses import dataclass
from typing import Any, NotRequired

import pulumi
from pulumi.dynamic import CheckResult, CreateResult, DiffResult, ReadResult, Resource, UpdateResult
from pulumi.output import Unknown

from components.compose.identifiers import CREATED_EXTERNAL_LABEL
from components.dynamic import RUN_SECONDS, Provider, echo, echo_once, for_saved_plan
from components.dynamic.memo import cached
from components.dynamic.props import PREVIEW, SwarmProps
from components.project.hints import hint
from components.remote.engine_api import Engine, suppress_status
from components.remote.ssh import PhoneError
from components.remote.swarm_api import Access, manager_of
from components.services.orphans import remove_orphan
from components.services.stack_order import closest_name

# Every Docker engine has these networks, and Swarm has counterparts for services.
PREDEFINED_NETWORKS = ("bridge", "host")


class _Inputs(SwarmProps):
    kind: str  # networks, secrets or configs
    object: str  # its name in the compose file
    maker: NotRequired[str]  # the stack of the lab that creates it, if any
    key: str  # its key path in the compose file
    lab: NotRequired[str]  # the Pulumi stack
    meant: NotRequired[str]  # a similar name of an object that a stack of the lab creates
    made: NotRequired[str | Unknown]  # with ``maker``: Docker's id
    made_name: NotRequired[str]  # with ``maker``: its name in the swarm


class _Outputs(_Inputs):
    docker_id: str


class ExternalProvider(Provider):
    """Looks up an external network, secret or config. The resource's id is its name in Swarm."""

    replaces = ("kind", "object")

    def check(self, _olds: dict[str, Any], news: _Inputs) -> CheckResult:
        name, kind = news["object"], news["kind"]
        exists = _olds or news.get("maker") or (kind == "networks" and name in PREDEFINED_NETWORKS)
        if news.get(PREVIEW) is True and not exists:
            cached(("missing", kind, name), lambda: echo(_missing_notice(news)), RUN_SECONDS)
        return CheckResult(for_saved_plan(news), [])

    def diff(self, _id: str, _olds: _Outputs, _news: _Inputs) -> DiffResult:
        diff = super().diff(_id, _olds, _news)
        if diff.changes or not _news.get("maker"):
            # An object that was removed from the lab config still exists while a stack uses it.
            return diff
        made, name = _news.get("made"), _news.get("made_name")
        if isinstance(made, Unknown) or made != _olds["docker_id"] or name != _id:
            echo_once(f"{_news['key']}: the stack {_news.get('maker')} creates a new one")
            return DiffResult(changes=True, replaces=["made_name"] if name != _id else [])
        return diff

    def create(self, props: _Inputs) -> CreateResult:
        name = props.get("made_name") or props["object"]
        return CreateResult(name, _resolve(props))

    def update(self, _id: str, _olds: _Outputs, _news: _Inputs) -> UpdateResult:
        return UpdateResult(_resolve(_news))

    def read(self, id_: str, props: _Outputs) -> ReadResult:
        try:
            with manager_of(props) as manager:
                docker_id = look_up(manager, props["kind"], id_)
        except PhoneError as error:
            echo(str(error))
            return ReadResult(id_, dict(props))
        if docker_id is None:
            return ReadResult(None, {})
        return ReadResult(id_, {**props, "docker_id": docker_id})

    def delete(self, _id: str, _props: _Outputs) -> None:
        if maker := _props.get("maker"):
            _remove_if_orphaned(_props, maker)
        elif _props["kind"] == "networks" and _props.get("docker_id"):
            _remove_if_created_here(_props)


@dataclass(frozen=True, kw_only=True)
class ManagedObject:
    """A network, secret or config that another stack creates: its Docker id and name in Swarm."""

    stack: str
    docker_id: pulumi.Input[str]
    name: pulumi.Input[str]


class External(Resource, module="cloudlet", name="External"):
    """An external network, secret or config. The resource's ``id`` is the object's name in Swarm.

    ``kind`` is networks, secrets or configs. ``object_name`` is the name in the compose file, and
    ``key`` locates it there for messages. If another stack creates the object, ``made`` has its
    Docker id, so it is not looked up. ``meant`` is a similar name to suggest for a typo, or empty.
    """

    docker_id: pulumi.Output[str]

    def __init__(
        self,
        name: str,
        *,
        kind: str,
        object_name: str,
        key: str,
        access: Access,
        made: ManagedObject | None = None,
        meant: str = "",
        opts: pulumi.ResourceOptions | None = None,
    ) -> None:
        inputs = {
            "kind": kind,
            "object": object_name,
            "key": key,
            "lab": pulumi.get_stack(),
            "maker": made.stack if made else "",
            "made": made.docker_id if made else "",
            "made_name": made.name if made else "",
            "meant": "" if made else meant,
            PREVIEW: pulumi.runtime.is_dry_run(),
            **access.to_inputs(),
            "docker_id": None,
        }
        super().__init__(ExternalProvider(), name, inputs, opts)


def _resolve(props: _Inputs) -> dict[str, Any]:
    kept = {key: value for key, value in props.items() if key != PREVIEW}
    if props.get("maker"):
        return {**kept, "docker_id": props.get("made")}
    kind, name = props["kind"], props["object"]
    with manager_of(props) as manager:
        docker_id = look_up(manager, kind, name)
        meant = (
            ""
            if docker_id
            else props.get("meant") or closest_name(name, _existing_objects(manager, kind))
        )
        if (
            docker_id is None
            and kind == "networks"
            and name not in PREDEFINED_NETWORKS
            and not meant
        ):
            docker_id = _create_network(manager, name)
    if docker_id is None:
        one = kind.removesuffix("s")
        raise PhoneError(
            f"{props['key']} is external, and the swarm has no {one} called {name}; "
            f"{_did_you_mean(meant)}correct the name, or create it: {_create_command(props)}"
        )
    return {**kept, "docker_id": docker_id}


def _did_you_mean(meant: str) -> str:
    return f"did you mean {meant}? Then write `name: {meant}` there; otherwise " if meant else ""


def _existing_objects(manager: Engine, kind: str) -> list[str]:
    """Returns the names of the swarm's networks, secrets or configs, to suggest for a mistyped
    name. Omits networks that were created because they were missing, as those may be typos too."""
    return [
        item.get("Name") or item["Spec"]["Name"]
        for item in manager.get(f"/{kind}")
        if item.get("Scope", "swarm") == "swarm"
        and CREATED_EXTERNAL_LABEL not in (item.get("Labels") or {})
    ]


def _missing_notice(props: _Inputs) -> str:
    place, kind, name = props["key"], props["kind"].removesuffix("s"), props["object"]
    start = f"{place}: no stack of this lab creates the {kind} {name}; "
    has_swarm = _knows_managers(props)
    if kind == "network" and not props.get("meant"):
        yourself = f". To create it yourself, run {_create_command(props)}" if has_swarm else ""
        return f"{start}if the swarm has none, `{hint('up')}` creates it{yourself}"
    there = "" if has_swarm else f", after `{hint('up')}` has created the swarm"
    return (
        f"{start}{_did_you_mean(props.get('meant', ''))}it must exist in the swarm. To create it"
        f"{there}, run {_create_command(props)}"
    )


def _knows_managers(props: _Inputs) -> bool:
    return bool(props["managers"]) and not isinstance(props["managers"], Unknown)


def _create_network(manager: Engine, name: str) -> str | None:
    wanted = {
        "Name": name,
        "Driver": "overlay",
        "Attachable": True,
        "Labels": {CREATED_EXTERNAL_LABEL: ""},
    }
    with suppress_status(409):
        network_id: str = manager.post("/networks/create", wanted)["Id"]
        echo(f"Created the network {name}, which no stack of this lab creates")
        return network_id
    # Another stack that uses the network has just created it.
    return look_up(manager, "networks", name)


def _remove_if_orphaned(props: _Outputs, maker: str) -> None:
    kind, name = props["kind"], props["object"]
    try:
        with manager_of(props) as manager:
            remove_orphan(manager, kind, props["docker_id"], name=name, maker=maker)
    except PhoneError as error:
        echo_once(str(error))
        echo(f"The {kind.removesuffix('s')} {name} stays in the swarm; no stack needs it")


def _remove_if_created_here(props: _Outputs) -> None:
    # The network may still be in use, or already deleted. It contains no data.
    with suppress(PhoneError), manager_of(props) as manager:
        path = f"/networks/{props['docker_id']}"
        if CREATED_EXTERNAL_LABEL in (manager.get(path).get("Labels") or {}):
            manager.delete(path)


def _create_command(props: _Inputs) -> str:
    name = props["object"]
    phone = props["managers"][0]["name"] if _knows_managers(props) else "phone-1"
    if props["kind"] == "networks":
        on_the_phone, content = f"docker network create -d overlay --attachable {name}", ""
    else:
        on_the_phone = f"docker {props['kind'].removesuffix('s')} create {name} -"
        content = " < FILE"
    lab = props.get("lab") or ""
    return hint("shell", phone=phone, stack=lab, cmd=on_the_phone) + content


def look_up(manager: Engine, kind: str, name: str) -> str | None:
    """Returns the id of the network, secret, config or service with exactly this ``name``, or
    ``None``. Docker's own filter also matches longer names."""
    if kind == "networks" and name in PREDEFINED_NETWORKS:
        # Docker does not list Swarm's counterparts of these networks.
        with suppress_status(404):
            return manager.get(f"/networks/{name}", scope="swarm")["Id"]
        return None
    for item in manager.get(f"/{kind}", filters={"name": [name]}):
        if (item.get("Name") or item.get("Spec", {}).get("Name")) == name:
            if kind == "networks" and item.get("Scope") != "swarm":
                continue
            return item.get("ID") or item["Id"]
    return None
