"""The resource for the lab's image registry, which is a container on one phone.

It is not a Swarm service, because it must run before any service, and stay with its volume.
"""

from collections.abc import Iterable
from contextlib import closing
from dataclasses import dataclass
from typing import Any

import pulumi
from pulumi.dynamic import CreateResult, DiffResult, ReadResult, Resource, UpdateResult

from components.base import ranges
from components.base.arguments import check_plain, check_range
from components.base.polling import poll
from components.dynamic import Provider, echo, echo_once, repair_hint
from components.dynamic.props import HostProps
from components.project.hints import hint
from components.project.program_terms import setting_name
from components.remote.engine_api import (
    Engine,
    EngineError,
    auth_headers,
    engine,
    failure_in,
    suppress_status,
)
from components.remote.scripts import run_script
from components.remote.ssh import Host, PhoneError, Session, UnreachableError, connect
from components.services.log_stream import read_log

from .registry_api import RegistryApi
from .registry_container import CONTAINER, VOLUME, stop, uninstall
from .registry_place import RegistryPlace, unreachable_hint
from .registry_spec import (
    DIGEST_LABEL,
    IMAGE,
    ContainerProps,
    container,
    copy_login,
    place_of,
    version,
)
from .upstream import HUB

# The time to pull the registry's image over a phone's wifi.
PULL_TIMEOUT_SECONDS = 900.0
START_TIMEOUT_SECONDS = 30.0
_GC_SECONDS = 300.0
# After an interrupted push, a registry keeps the received part for a week. That can fill a phone.
_GC_SCRIPT = (
    "find /var/lib/registry/images -path '*/_uploads/*' -type f -delete; "
    "registry garbage-collect /tmp/push.yml"
)
_SERVES = "yes"
_LAST_LINES = 5


class _Props(ContainerProps):
    phone: HostProps
    serves: str  # _SERVES as an input; a refresh writes why the registry does not serve


class RegistryProvider(Provider):
    """Runs the registry's container. The output ``storage`` is its volume's creation time."""

    updates = ("phone", "port", "cache_mb", "upstream", "serves", "login", "version")
    replaces = ("name",)
    identified_by = "phone"

    def diff(self, _id: str, _olds: _Props, _news: _Props) -> DiffResult:
        if _olds["serves"] != _news["serves"]:
            what = f"{_news['name']}: the lab's registry {_olds['serves']}"
            echo_once(f"{what}; {repair_hint()}")
        diff = super().diff(_id, _olds, _news)
        if _news["phone"] == {**_olds["phone"], "name": _news["name"]}:
            # A renamed phone keeps its images.
            diff.replaces = []
        return diff

    def reasons(self, olds: _Props, news: _Props) -> Iterable[str]:
        if olds["name"] != news["name"]:
            return [f"the lab's registry: {olds['name']} → {news['name']}"]
        return super().reasons(olds, news)

    def create(self, props: _Props) -> CreateResult:
        storage = _ensure(props, fresh="login" in props)
        return CreateResult(props["name"], {**props, "storage": storage})

    def update(self, _id: str, _olds: _Props, _news: _Props) -> UpdateResult:
        fresh = _olds.get("login") != _news.get("login")
        return UpdateResult({**_news, "storage": _ensure(_news, fresh=fresh)})

    def read(self, id_: str, props: _Props) -> ReadResult:
        try:
            with connect(Host.from_inputs(props["phone"])) as session:
                client = Engine(session)
                seen = {
                    "serves": _state(client, props, _name_servers(session)),
                    "storage": _storage(client),
                }
                client.close()
        except UnreachableError as error:
            echo_once(f"{error} {unreachable_hint(props['name'])}")
            seen = {}
        except PhoneError as error:
            echo_once(str(error))
            seen = {}
        return ReadResult(id_, {**props, **seen})

    def delete(self, _id: str, _props: _Props) -> None:
        try:
            with engine(Host.from_inputs(_props["phone"])) as client:
                uninstall(client)
        except UnreachableError as error:
            echo_once(str(error))
            echo(
                f"The lab's old registry is still on {_props['name']}, as the container and the "
                f"volume {CONTAINER}. No running service needs this registry. When the phone is "
                f"back and still in the lab, run `{hint('refresh up')}` to remove the registry. "
                f"If the phone is no longer in the lab, run `docker rm -fv {CONTAINER}` and "
                f"`docker volume rm {VOLUME}` on the phone"
            )


@dataclass(frozen=True, kw_only=True)
class RegistryArgs:
    """The arguments of :class:`Registry`. Raises ValueError for a port out of range."""

    place: RegistryPlace
    """The phone's name and address, and the first of three ports."""
    phone: pulumi.Input[dict[str, Any]]
    """``Phone.host`` of the registry's phone."""
    cache_mb: int
    """The largest size of the cache."""
    upstream: str | None = None
    """The URL of the registry that is cached; ``None`` means Docker Hub."""
    login: pulumi.Input[str] = ""
    """The header ``X-Registry-Auth`` for the upstream (secret); empty for none."""

    def __post_init__(self) -> None:
        check_plain("RegistryArgs", vars(self), "phone", "login", "upstream")
        check_range("RegistryArgs.place.port", self.place.port, *ranges.REGISTRY_PORT.in_program)


class Registry(Resource, module="cloudlet", name="Registry"):
    """The lab's registry. It stores built images, and caches Docker Hub for the phones."""

    phone: pulumi.Output[dict[str, Any]]
    mirror: str
    """The registry that the lab uses instead of Docker Hub; empty for Docker Hub itself."""
    storage: pulumi.Output[str]
    """Identifies the registry's volume. A new value means that all pushed images are lost."""

    def __init__(
        self, name: str, args: RegistryArgs, opts: pulumi.ResourceOptions | None = None
    ) -> None:
        self.place = args.place
        self.mirror = args.upstream or ""
        inputs = {
            "name": args.place.phone,
            "phone": args.phone,
            "address": args.place.address,
            "port": args.place.port,
            "cache_mb": args.cache_mb,
            "upstream": args.upstream or HUB,
            "serves": _SERVES,
            "version": version(),
            "storage": None,
            # The Pulumi state of a registry without a login lacks this property.
            **({} if args.login == "" else {"login": pulumi.Output.secret(args.login)}),
        }
        opts = pulumi.ResourceOptions.merge(
            opts, pulumi.ResourceOptions(additional_secret_outputs=["login"])
        )
        super().__init__(RegistryProvider(), name, inputs, opts)


def collect_garbage(session: Session) -> None:
    """Deletes the registry's unreferenced blobs. The caller must hold the ``PushLock``."""
    done = session.run(f"docker exec -i {CONTAINER} sh -s", stdin=_GC_SCRIPT, seconds=_GC_SECONDS)
    if done.status != 0:
        raise PhoneError(
            f"{session.host.name}: cannot delete old images from the lab's registry: "
            + (done.stderr.strip().splitlines() or ["it failed without a message"])[-1]
        )


def pull(client: Engine, image: str, tag: str, auth: str = "") -> str:
    """Makes a phone pull an image by tag or digest. Returns Docker's error, or an empty string.

    ``auth`` is the secret ``X-Registry-Auth`` header.
    """
    request = {"fromImage": image, "tag": tag}
    headers = auth_headers(auth)
    try:
        return failure_in(client.request("POST", "/images/create", request, headers=headers))
    except EngineError as error:
        return error.reason


def _ensure(props: _Props, *, fresh: bool) -> str:
    """Ensures that the registry runs with these properties, and returns its volume's creation time.
    The flag ``fresh`` forces a new container. That is needed when the credentials for the upstream
    registry change, because inspecting the container does not reveal them."""
    with connect(Host.from_inputs(props["phone"])) as session:
        client = Engine(session, PULL_TIMEOUT_SECONDS)
        name_servers = _name_servers(session)
        if fresh or _state(client, props, name_servers) != _SERVES:
            # First, so that the old registry keeps serving if the pull fails.
            _pull(client, props.get("login", "") if props["upstream"] == HUB else "")
            stop(client)
            _start(session, client, props, name_servers)
        _wait(session, client, place_of(props))
        storage = _storage(client)
        client.close()
        return storage


def _name_servers(session: Session) -> list[str]:
    """Returns the phone's name servers for the registry, which would otherwise use public ones."""
    return run_script(session, "name_servers.sh", root=False).split()


def _state(client: Engine, props: _Props, name_servers: list[str]) -> str:
    """Describes how the registry's container has drifted; returns ``_SERVES`` if it has not."""
    try:
        details = client.get(f"/containers/{CONTAINER}/json")
    except EngineError as error:
        if error.status == 404:
            return "is missing"
        raise
    if not details["State"]["Running"]:
        return "is stopped"
    labels: dict[str, str] = details["Config"]["Labels"] or {}
    if labels.get(DIGEST_LABEL) != container(props)["Labels"][DIGEST_LABEL]:
        return "was changed"
    if sorted(details["HostConfig"].get("Dns") or []) != sorted(name_servers):
        return "uses other name servers than its phone"
    return _SERVES


def _pull(client: Engine, auth: str) -> None:
    name, _, tag = IMAGE.partition(":")
    reason = pull(client, name, tag, auth)
    if not reason:
        return
    try:
        client.get(f"/images/{IMAGE}/json")
    except EngineError:
        how = _remedy(reason, "load the image on the phone (`docker load`)")
        raise PhoneError(
            f"{client.phone}: cannot pull the image {IMAGE} for the lab's registry: {reason}; {how}"
        ) from None


def _remedy(reason: str, default: str) -> str:
    what = (
        "free some space on the phone (`docker system prune`)"
        if "no space left" in reason
        else default
    )
    return f"{what}, or write a different phone into {setting_name('cloudlet:registry')}"


def _start(session: Session, client: Engine, props: _Props, name_servers: list[str]) -> None:
    request = container(props)
    # The name servers are not in the container's digest, because they belong to the network and not
    # to the lab's settings.
    request["HostConfig"]["Dns"] = name_servers
    try:
        client.post("/containers/create", request, name=CONTAINER)
        copy_login(session, props.get("login", ""))
        client.post(f"/containers/{CONTAINER}/start")
    except EngineError as error:
        stop(client)
        message = f"{client.phone}: the lab's registry does not start: {error.reason}"
        if "already" in error.reason:
            message += (
                f"; port {int(props['port'])} ({setting_name('registry.port')}) and the next two "
                "ports must be free on the phone"
            )
        else:
            message += "; " + _remedy(error.reason, "read Docker's log on the phone")
        raise PhoneError(message) from None


def _wait(session: Session, client: Engine, place: RegistryPlace) -> None:
    reason = ""
    for _ in poll(START_TIMEOUT_SECONDS):
        try:
            with closing(RegistryApi(session, place.push_port)) as api:
                return api.ping()
        except PhoneError as error:
            reason = str(error)
    raise PhoneError(
        f"{reason}. The lab's registry did not answer within {START_TIMEOUT_SECONDS:.0f} s of its "
        f"start. Its last log lines: {_log_tail(client)}"
    )


def _log_tail(client: Engine) -> str:
    lines = [line.strip() for line in read_log(client, f"/containers/{CONTAINER}", _LAST_LINES)]
    return "; ".join(filter(None, lines)) or "none"


def _storage(client: Engine) -> str:
    with suppress_status(404):
        return client.get(f"/volumes/{VOLUME}")["CreatedAt"]
    return ""
