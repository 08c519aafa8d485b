"""A Pulumi resource that keeps cloudlet's Docker settings in a phone's ``daemon.json``."""

from contextlib import closing
from typing import Any, NotRequired, TypedDict

import pulumi
from pulumi.dynamic import CreateResult, Resource, UpdateResult

from components.dynamic import Provider, changed_keys, echo, echo_once
from components.dynamic.props import HostProps
from components.images.registry_container import uninstall
from components.project.hints import hint
from components.project.program_terms import setting_name
from components.remote import shell
from components.remote.engine_api import Engine
from components.remote.logins import connect
from components.remote.scripts import run_script
from components.remote.ssh import Host, PhoneError, Session, UnreachableError
from components.run import RunLock, shared
from components.services.stopping import TASK_LABEL

from . import daemon_json

SCRIPT = "daemon_json.sh"


class DockerRestartLock(RunLock):
    """Restarts Docker on one phone at a time, so that the swarm keeps its quorum."""


class _Props(TypedDict):
    phone: HostProps
    keys: dict[str, Any]
    found: str  # the file's text before cloudlet changed it
    late: NotRequired[bool]  # the phone was off when the lab's registry moved


class DockerConfigProvider(Provider):
    """Applies ``daemon.json`` keys to a phone. Restarts Docker only if a reload is not enough."""

    updates = ("phone", "keys")
    identified_by = "phone"

    def create(self, props: _Props) -> CreateResult:
        host = Host.from_inputs(props["phone"])
        with connect(host) as session:
            current = _read(session)
            existing, original = parse_file(session, current), _original_config(props)
            if any(daemon_json.reload_warnings(existing, "")):
                version = session.run(f"{shell.AS_ROOT}dockerd --version").stdout
                for line in daemon_json.reload_warnings(existing, version):
                    echo(f"warning: {host.name}: {line}")
            registries = daemon_json.registries(existing)
            wanted = daemon_json.merge(
                daemon_json.unmerge(existing, registries, original), props["keys"]
            )
            if existing != original and registries != daemon_json.registries(wanted):
                # The phone may have been off when a lab removed it, and may still have that lab's
                # registry.
                _remove_registry(session)
            defers_restart = not daemon_json.is_reloaded(existing, wanted) and _runs_tasks(session)
            _write(session, current, wanted, "reload" if defers_restart else "")
            if defers_restart:
                echo(
                    f"{host.name} runs tasks, so Docker does not restart now. The new settings for "
                    "logs apply after the phone's next boot"
                )
            run_script(session, "start_docker_early.sh")
        return CreateResult(host.name, dict(props))

    def update(self, _id: str, _olds: _Props, _news: _Props) -> UpdateResult:
        try:
            with (
                shared(DockerRestartLock),
                connect(Host.from_inputs(_news["phone"])) as session,
            ):
                current = _read(session)
                original = _original_config(_news)
                if _olds.get("late"):
                    _remove_registry(session)
                without = daemon_json.unmerge(parse_file(session, current), _olds["keys"], original)
                defers_restart = daemon_json.adds_log_limits(_olds["keys"], _news["keys"])
                wanted = daemon_json.merge(without, _news["keys"])
                _write(session, current, wanted, "reload" if defers_restart else "")
        except UnreachableError as error:
            if changed_keys(_olds, _news, self.updates) != ["keys"]:
                raise
            defer_change(error, _olds["keys"], _news["keys"])
            return UpdateResult({**_news, "keys": _olds["keys"], "late": True})
        return UpdateResult(dict(_news))

    def delete(self, _id: str, _props: _Props) -> None:
        host = Host.from_inputs(_props["phone"])
        try:
            with connect(host) as session:
                current = _read(session)
                original = _original_config(_props)
                rest = daemon_json.unmerge(parse_file(session, current), _props["keys"], original)
                # The resource Contact is deleted next, and restarts or disables Docker.
                if rest and rest == original:
                    _put(session, current, _props["found"], "leave")
                else:
                    _write(session, current, rest, "leave")
        except UnreachableError as error:
            # The resource Contact is deleted later, and prints what remains on the phone.
            echo_once(str(error))
        except PhoneError as error:
            echo(f"{error}\n{host.name}: Docker's configuration stays as it is")


class DockerConfig(Resource, module="cloudlet", name="DockerConfig"):
    """Keeps the settings ``keys`` in the phone's ``daemon.json`` while the resource exists."""

    def __init__(
        self,
        name: str,
        *,
        phone: pulumi.Input[dict[str, Any]],
        keys: dict[str, Any],
        found: pulumi.Input[str],
        opts: pulumi.ResourceOptions | None = None,
    ) -> None:
        super().__init__(
            DockerConfigProvider(), name, {"phone": phone, "keys": keys, "found": found}, opts
        )


def defer_change(error: UnreachableError, olds: dict[str, Any], news: dict[str, Any]) -> None:
    """Warns instead of failing if an unreachable phone misses the lab's new image registry address.

    The registry may have moved because this phone is dead, which must not block updating the other
    phones. Pulumi's state keeps the old settings, so that the next preview shows the change again.

    Raises:
        UnreachableError: other settings in ``daemon.json`` change, too.
    """
    if not daemon_json.differ_in_registries(olds, news):
        raise error
    echo_once(
        f"{error} So this phone does not know the lab's new registry, and cannot pull images from "
        f"there. When the phone is back, run `{hint('refresh up')}`. If it will not come back, "
        f"remove the phone from {setting_name('cloudlet:phones')}"
    )


def _runs_tasks(session: Session) -> bool:
    command = f"pidof dockerd >/dev/null && {shell.AS_ROOT}docker ps -q --filter label={TASK_LABEL}"
    return bool(session.run(command).stdout.strip())


def _remove_registry(session: Session) -> None:
    """Uninstalls the lab's registry from this phone, after the registry moved to another phone."""
    try:
        with closing(Engine(session)) as client:
            uninstall(client)
    except PhoneError as error:
        echo(f"{error}; if {session.host.name} had the lab's registry, the registry is still on it")


def put_keys(host: Host, keys: dict[str, Any]) -> None:
    """Merges Docker settings into the phone's ``daemon.json``, and makes Docker apply them."""
    with shared(DockerRestartLock), connect(host) as session:
        current = _read(session)
        _write(session, current, daemon_json.merge(parse_file(session, current), keys))


def _original_config(props: _Props) -> dict[str, Any]:
    try:
        return daemon_json.parse(props["found"])
    except daemon_json.DaemonJsonError:
        return {}


def _read(session: Session) -> str:
    return run_script(session, SCRIPT, session.host.name, "read")


def parse_file(session: Session, text: str) -> dict[str, Any]:
    """Parses the phone's ``daemon.json``. Raises PhoneError if Docker would reject it."""
    try:
        return daemon_json.parse(text)
    except daemon_json.DaemonJsonError as error:
        raise PhoneError(
            f"{session.host.name}: /etc/docker/daemon.json {error}; correct or remove the file on "
            "the phone, because cloudlet does not change such a file"
        ) from None


def _write(session: Session, current: str, value: dict[str, Any], action: str = "") -> None:
    existing = parse_file(session, current)
    if existing != value:
        action = action or ("reload" if daemon_json.is_reloaded(existing, value) else "write")
        _put(session, current, daemon_json.dump(value), action)


def _put(session: Session, current: str, text: str, action: str = "write") -> None:
    if current != text:
        run_script(session, SCRIPT, session.host.name, action, settings={"CONTENT": text})
