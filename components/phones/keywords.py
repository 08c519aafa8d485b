"""The keyword arguments of ``Phone``, and the defaults that they share with a lab's config file."""

import threading
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Literal, Required, TypedDict

import pulumi

from components.config import addresses, fields
from components.config.admins import AdminName, PublicKey
from components.config.keywords import check_setting
from components.config.model import Battery, Cleanup, Routing, WrittenEngine
from components.dynamic import interruption
from components.images.registry_place import RegistryPlace
from components.project.argument_errors import ArgumentTypeError
from components.project.arguments import check_keywords, check_plain, is_output
from components.project.program_terms import reading_keywords
from components.pulumi_compat import is_mocked
from components.remote.ssh import Host

from . import daemon_json, ssh_login
from .admission import Admission
from .battery import drains
from .wifi import Wifi

AllowPasswords = Literal["cable", "anywhere"]


class PhoneKeywords(TypedDict, total=False):
    """The keyword arguments of ``Phone``. ``PhoneArgs`` describes those from ``wifi`` on."""

    address: Required[pulumi.Input[str]]
    """The IPv4 address at which the other phones reach this one."""
    password: pulumi.Input[str]
    """The user's password. Only the first login needs it."""
    user: str
    """The user on the phone; by default ``user``, as in postmarketOS's images."""
    key_file: str | Path
    """Your private SSH key; by default, ``~/.ssh/id_ed25519``. With a passphrase, ssh-agent must
    have the key."""
    ssh_host: pulumi.Input[str]
    """The host to which your computer connects; by default, ``address``."""
    ssh_port: int
    """By default, 22."""
    host_key: str
    """The phone's ``ssh-ed25519`` key. Without it, the key of the first login is recorded."""
    allow_passwords: AllowPasswords
    """Where the password logs in: over the USB ``cable`` only, by default, or ``anywhere``."""
    admins: Mapping[str, str]
    """The public keys that log in, by name. Yours must be among them."""
    routing: Routing
    """``mesh`` by default. If one phone has ``host``, no stack of its swarm needs ip_vs."""
    registry_mirror: str
    """The URL of a mirror of Docker Hub."""
    registry: RegistryPlace
    """The place of your ``Registry``, from which the phone pulls built images."""
    docker_config: Mapping[str, Any]
    """Keys for ``daemon.json``. They replace cloudlet's own, such as the limits of logs."""
    wifi: Wifi | None
    data_path_port: int
    cleanup: tuple[Cleanup, ...]
    exchange_names: bool
    watchdog: bool
    ceiling: int
    untried_switches: bool
    drain_below: int
    drain_above: int
    admission: Admission
    after: tuple[pulumi.Resource, ...]
    graphical_interface: bool


def read_keywords(name: str, given: Mapping[str, Any]) -> dict[str, Any]:
    """Checks a program's keyword arguments, and returns the fields of ``PhoneArgs``."""
    _check(name, given)
    if interruption.owns_process() and threading.current_thread() is threading.main_thread():
        interruption.end_quietly()
    # A coroutine can be awaited only once.
    rest: dict[str, Any] = {
        key: pulumi.Output.from_input(argument) if is_output(argument) else argument
        for key, argument in given.items()
    }
    # A phone's password is usually a PIN, and SSH takes only text.
    if isinstance(rest.get("password"), int):
        rest["password"] = str(rest["password"])
    admins = check_setting("Phone.admins", {**rest.pop("admins", {})}, dict[AdminName, PublicKey])
    admission = Admission(cable_only=rest.pop("allow_passwords", "cable") == "cable", admins=admins)
    file = Path(rest.setdefault("key_file", "~/.ssh/id_ed25519")).expanduser()
    with reading_keywords("Phone"):
        ssh_login.check(
            # A test must not depend on the developer's own key, or record it.
            None if is_mocked() else file,
            rest.setdefault("admission", admission),
        )
    return phone_fields(name, **rest)


def phone_fields(name: str, **given: Any) -> dict[str, Any]:
    """Returns the fields of ``PhoneArgs``, for a lab's file and for a program alike. ``given``
    has valid keyword arguments. Those that are fields of ``PhoneArgs`` pass unchanged."""
    rest: dict[str, Any] = {"routing": "mesh", **dict(WrittenEngine()), **dict(Battery()), **given}
    host = Host(
        name=name,
        host=rest.pop("ssh_host", rest["address"]),
        port=rest.pop("ssh_port", 22),
        user=rest.pop("user", "user"),
        key_file=str(rest.pop("key_file")),
        host_key=" ".join(rest.pop("host_key", "").split()[:2]),
    )
    is_drained = drains(rest["drain_below"], rest["drain_above"])
    daemon = daemon_json.wanted(
        registry_mirror=rest.pop("registry_mirror"),
        log_max_size=rest.pop("log_max_size"),
        log_max_files=rest.pop("log_max_files"),
        registry=rest.get("registry"),
        diagnostic_port=rest["exchange_names"] or rest["watchdog"] or is_drained,
    )
    user_config: Mapping[str, Any] = rest.get("docker_config", {})
    if user_config.get("log-driver", "local") not in ("local", "json-file"):
        # Docker does not start if its log driver gets an option that it does not know.
        del daemon["log-opts"]
    return {
        **rest,
        "host": host,
        "password": pulumi.Output.secret(rest.get("password", "")),
        "docker_config": {**daemon, **user_config},
    }


def _check(name: str, given: Mapping[str, Any]) -> None:
    check_keywords("Phone", given, PhoneKeywords)
    check_plain("Phone", {"name": name, **given}, "address", "password", "ssh_host")
    check_setting(f"Phone({name!r})", name, fields.PhoneName)
    check_setting("Phone.key_file", str(given.get("key_file", "~")), fields.KeyFile)
    if "admission" in given and given.keys() & {"allow_passwords", "admins"}:
        raise ArgumentTypeError("Phone: write either admission, or allow_passwords and admins")
    settings = {
        "allow_passwords": AllowPasswords,
        "address": addresses.PhoneAddress,
        "ssh_host": addresses.Host,
        "user": fields.User,
        "ssh_port": addresses.PortNumber,
        "host_key": fields.HostKey,
        "registry_mirror": fields.Mirror,
    }
    for key, setting in settings.items():
        if key in given and not is_output(given[key]):
            check_setting(f"Phone.{key}", given[key], setting)
