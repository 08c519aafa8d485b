"""Detects and repairs drift in a phone's configuration.

A refresh cannot check the ``remote.Command`` resources that set up a phone (:mod:`.commands`). So
each phone has a ``Condition`` resource, which shows drift and reruns only the scripts that fix it.
"""

import contextlib
import time
from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any, Final, NotRequired, TypedDict

import pulumi
from pulumi.dynamic import (
    CheckResult,
    CreateResult,
    DiffResult,
    ReadResult,
    Resource,
    UpdateResult,
)

from components.dynamic import Provider, changed_keys, echo_once, plan_words, repair_hint
from components.dynamic.props import HostProps
from components.project.hints import hint
from components.remote.logins import connect
from components.remote.scripts import run_script
from components.remote.ssh import Host, PhoneError, UnreachableError
from components.run import shared

from . import admission, daemon_json, docker_config, settings_text, stock_pin, wifi
from .admission import Admission, AdmissionProps
from .contact import replace_public_pin
from .login import access
from .survey import Survey, cached_survey, invalidate_survey, survey
from .wifi import WifiSettings

if TYPE_CHECKING:
    # The provider process would need a tenth of a second to import pydantic.
    from .phone_args import PhoneArgs

# Secret inputs that a repair needs. They are in no output, so that no read writes them to the
# state.
SECRETS = ("password", "wifi_password")
# The output in which a refresh records drift in the phone's SSH access.
LOGINS_DIFFER: Final = "logins_differ"
# True if no private password is configured. As an output: the phone lacks the image's public one.
REPLACES_PIN: Final = "replaces_pin"


class _Outputs(TypedDict):
    phone: HostProps
    address: str
    data_path_port: float
    daemon_keys: dict[str, Any]
    daemon_json: dict[str, Any] | str  # what a refresh found, or why the file is no JSON
    wifi_settings: WifiSettings  # empty without a wifi
    admission: NotRequired[AdmissionProps]
    logins_differ: NotRequired[str]
    replaces_pin: NotRequired[bool]


class _Inputs(_Outputs):
    steps: dict[str, str]  # the digest of each step's script
    programs: dict[str, int | None]
    password: str
    wifi_password: str


class ConditionProvider(Provider):
    """Records drift in a phone's configuration on refresh, and repairs it on update."""

    # A refresh needs these to reach the phone and to check its firewall.
    updates = ("phone", "address", "data_path_port")

    def check(self, _olds: dict[str, Any], news: _Inputs) -> CheckResult:
        """Prints why setup scripts will rerun: a new cloudlet release, or changed settings."""
        before: dict[str, str] = _olds.get("steps", {})
        newer = sorted(step for step in news["steps"] if before.get(step) != news["steps"][step])
        if "programs" in _olds and _olds["programs"] != news["programs"]:
            if changed := ", ".join(plan_words.differences(_olds["programs"], news["programs"])):
                echo_once(f"phones: {changed}")
            newer = [step for step in newer if step != "programs"]
        if _olds and newer:
            echo_once(
                f"phones: this release of cloudlet has newer steps ({', '.join(newer)}); "
                f"`{hint('up')}` runs them once on each phone, and no task restarts"
            )
        return CheckResult(dict(news), [])

    def create(self, props: _Inputs) -> CreateResult:
        # The setup steps have just applied every aspect. But the first contact may be from an
        # earlier `up` with different admins.
        host = Host.from_inputs(props["phone"])
        admission.apply(host, Admission.from_inputs(props))
        if props.get(REPLACES_PIN):
            replace_public_pin(host, props["password"])
        return CreateResult(host.name, _without_secrets(props))

    def read(self, id_: str, props: _Outputs) -> ReadResult:
        now = cached_survey(Host.from_inputs(props["phone"]))
        observed = {**_observed(now, props), **_login_drift(props)} if now else {}
        return ReadResult(id_, {**_without_secrets(props), **observed})

    def diff(self, _id: str, _olds: _Outputs, _news: _Inputs) -> DiffResult:
        changed, name = settings_text.differing(_olds, _news), _olds["phone"]["name"]
        configured = settings_text.wanted(
            ssid=_olds["wifi_settings"].get("ssid"), daemon=_olds["daemon_keys"]
        )
        for aspect in changed:
            actual, expected = _olds.get(aspect), _news.get(aspect)
            if actual == configured.get(aspect):
                # Nobody changed the phone: the configuration has a new value.
                _announce(name, aspect, actual, expected)
                continue
            words = settings_text.describe(aspect, actual, expected)
            echo_once(f"{name}: {words}; {settings_text.advise(aspect, actual) or repair_hint()}")
        for words in admission.changes(Admission.from_inputs(_olds), Admission.from_inputs(_news)):
            echo_once(words)
        if _pin_is_due(_olds, _news):
            echo_once(f"{name}: {stock_pin.PLANNED}")
        if differ := _olds.get(LOGINS_DIFFER):
            echo_once(f"{name}: {differ}; {repair_hint()}")
        keys = changed_keys(_olds, _news, self.updates)
        return DiffResult(changes=bool(changed or keys) or _logins_change(_olds, _news))

    def update(self, _id: str, _olds: _Outputs, _news: _Inputs) -> UpdateResult:
        # First, so that a repair that fails does not keep a removed key on the phone.
        outputs = _update_logins(_olds, _news)
        repairs = settings_text.differing(_olds, _news) or changed_keys(_olds, _news, self.updates)
        if _logins_change(_olds, _news) and not repairs:
            return UpdateResult(outputs)
        try:
            _repair(Host.from_inputs(_news["phone"]), _news)
        except UnreachableError as error:
            if (
                settings_text.differing(_olds, _news) != ["daemon_json"]
                or changed_keys(_olds, _news, self.updates)
                or _olds["daemon_json"] != _olds["daemon_keys"]
            ):
                raise
            keys = _olds["daemon_keys"]
            docker_config.defer_change(error, keys, _news["daemon_keys"])
            return UpdateResult({**outputs, "daemon_json": keys, "daemon_keys": keys})
        return UpdateResult(outputs)


class Condition(Resource, module="cloudlet", name="Condition"):
    """The resource for a phone's system settings, such as its firewall. A refresh detects drift.

    ``phone`` has its SSH settings, ``steps`` each setup script's digest, and ``programs`` the
    settings of its background programs, named as in the lab's config file.
    """

    def __init__(
        self,
        name: str,
        args: PhoneArgs,
        *,
        phone: pulumi.Input[dict[str, Any]],
        steps: Mapping[str, str],
        programs: Mapping[str, int | None],
        opts: pulumi.ResourceOptions | None = None,
    ) -> None:
        # None leaves the input out.
        may_be_public = pulumi.Output.from_input(args.password).apply(
            lambda password: None if stock_pin.is_private(password) else True
        )
        daemon = args.daemon_keys
        inputs = {
            **settings_text.wanted(ssid=args.wifi.ssid if args.wifi else None, daemon=daemon),
            "phone": phone,
            "address": args.address,
            "data_path_port": args.data_path_port,
            "daemon_keys": daemon,
            "wifi_settings": args.wifi.to_inputs() if args.wifi else {},
            "steps": dict(steps),
            "programs": dict(programs),
            **args.admission.to_inputs(),
            REPLACES_PIN: pulumi.Output.unsecret(may_be_public),
            "password": pulumi.Output.secret(args.password),
            "wifi_password": pulumi.Output.secret(args.wifi.password if args.wifi else ""),
        }
        super().__init__(ConditionProvider(), name, inputs, opts)


def _announce(phone: str, aspect: str, old: Any, new: Any) -> None:
    """Prints how a setting of the phone changes, and whether Docker restarts for that."""
    is_docker = aspect == "daemon_json"
    if is_docker and not daemon_json.needs_restart(old, new):
        echo_once(f"daemon.json of the phones: {daemon_json.without_restart(old, new)}")
    elif words := "; ".join(plan_words.aspect_changes(aspect, old, new)):
        effect = "; Docker restarts, and so do its tasks" if is_docker else ""
        echo_once(f"{phone}: {words}{effect}")


def _without_secrets(props: Mapping[str, Any]) -> dict[str, Any]:
    return {key: value for key, value in props.items() if key not in SECRETS}


def _logins_change(olds: _Outputs, news: _Inputs) -> bool:
    differs = olds.get("admission") != news.get("admission") or bool(olds.get(LOGINS_DIFFER))
    return differs or _pin_is_due(olds, news)


def _pin_is_due(olds: _Outputs, news: _Inputs) -> bool:
    return news.get(REPLACES_PIN) is True and not olds.get(REPLACES_PIN)


def _update_logins(olds: _Outputs, news: _Inputs) -> dict[str, Any]:
    """Applies the SSH access policy, replaces a public PIN, and returns resource outputs. For an
    unreachable phone, the outputs stay, so that the next preview shows the change again."""
    outputs = _without_secrets(news)
    if "admission" not in news and not _logins_change(olds, news):
        return outputs
    host, wanted = Host.from_inputs(news["phone"]), Admission.from_inputs(news)
    try:
        with connect(host) as session:
            access.install_root_rule(session, news["password"])
        admission.apply(host, wanted)
        if _logins_change(olds, news):
            replace_public_pin(host, news["password"])
    except UnreachableError:
        if _logins_change(olds, news):
            echo_once(admission.offline_warning(host.name, Admission.from_inputs(olds), wanted))
        logins = ("admission", LOGINS_DIFFER, REPLACES_PIN)
        outputs = {key: value for key, value in outputs.items() if key not in logins}
        outputs |= {key: olds.get(key) for key in logins if key in olds}
    return outputs


def _login_drift(props: _Outputs) -> dict[str, str]:
    """Returns the output that describes drift in SSH access, unless no drift was ever found."""
    if "admission" in props:
        # This check needs root. The aspect `root` reports if that is missing.
        with contextlib.suppress(PhoneError):
            host = Host.from_inputs(props["phone"])
            differences = admission.differences(host, Admission.from_inputs(props))
            if differences or LOGINS_DIFFER in props:
                return {LOGINS_DIFFER: " and ".join(differences)}
    return {}


def _observed(now: Survey, props: _Outputs) -> dict[str, Any]:
    observed = settings_text.observed(
        now,
        daemon=props["daemon_keys"],
        address=props["address"],
        data_path_port=int(props["data_path_port"]),
    )
    return {aspect: value for aspect, value in observed.items() if aspect in props}


def _repair(host: Host, props: _Inputs) -> None:
    """Repairs each phone setting that has drifted. Raises PhoneError if drift remains."""
    try:
        with connect(host) as session:
            access.install_root_rule(session, props["password"])
        for aspect in _drift(host, props):
            _REPAIRS[aspect](host, props)
        left = _drift(host, props)
    finally:
        invalidate_survey(host)
    if left:
        raise PhoneError(f"{host.name} could not be repaired: " + "; ".join(left.values()))


def _drift(host: Host, props: _Inputs) -> dict[str, str]:
    now = _observed(survey(host), props)
    return {
        aspect: settings_text.describe(aspect, now[aspect], props.get(aspect))
        for aspect in settings_text.differing(now, {key: props.get(key) for key in now})
    }


def _repair_clock(host: Host, _props: _Inputs) -> None:
    with connect(host) as session:
        run_script(session, "clock.sh", str(int(time.time())))


def _repair_wifi(host: Host, props: _Inputs) -> None:
    wifi.join(host, props["wifi_settings"], props["wifi_password"])


def _repair_daemon_json(host: Host, props: _Inputs) -> None:
    docker_config.put_keys(host, props["daemon_keys"])


def _repair_docker(host: Host, _props: _Inputs) -> None:
    with shared(docker_config.DockerRestartLock), connect(host) as session:
        run_script(session, "engine.sh", host.user)


def _repair_firewall(host: Host, props: _Inputs) -> None:
    with connect(host) as session:
        port = str(int(props["data_path_port"]))
        run_script(session, "network.sh", host.name, props["address"], port)


def _repair_root(_host: Host, _props: _Inputs) -> None:
    """A no-op for ``_REPAIRS``, because :func:`_repair` always restores root access first."""


_REPAIRS: dict[str, Callable[[Host, _Inputs], None]] = {
    "root": _repair_root,
    "clock": _repair_clock,
    "wifi": _repair_wifi,
    "daemon_json": _repair_daemon_json,
    "boot": _repair_docker,
    "docker": _repair_docker,
    "firewall": _repair_firewall,
}
