"""The keyword arguments of ``Phone``, and their conversion to ``PhoneArgs``."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any, Literal, Required, TypedDict, cast

import pulumi

from components.base.argument_errors import ArgumentTypeError
from components.base.arguments import check_keywords, check_plain, is_output
from components.config import addresses, fields
from components.config.admins import AdminName, PublicKey
from components.config.keywords import check_setting
from components.config.model import Cleanup, Routing
from components.images.registry_place import RegistryPlace
from components.project.program_terms import reading_keywords
from components.pulumi_compat import is_mocked
from components.remote.ssh import Host

from .admission import Admission
from .login import ssh_login
from .phone_args import PhoneArgs
from .wifi import Wifi

AllowPasswords = Literal["cable", "anywhere"]
# A keyword with the name of one of these fields needs no conversion.
_UNCHANGED = PhoneArgs.__annotations__.keys() - {"address", "password", "admission"}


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
    wifi: Wifi | None
    registry_mirror: str
    registry: RegistryPlace
    docker_config: Mapping[str, Any]
    data_path_port: int
    cleanup: tuple[Cleanup, ...]
    exchange_names: bool
    watchdog: bool
    check_updates: bool
    ceiling: int
    untried_switches: bool
    drain_below: int
    drain_above: int
    admission: Admission
    after: tuple[pulumi.Resource, ...]
    graphical_interface: bool


def read_keywords(name: str, given: PhoneKeywords) -> PhoneArgs:
    """Checks a program's keyword arguments, and returns them as ``PhoneArgs``."""
    _check(name, given)
    address = _awaited_once(given["address"])
    host = Host(
        name=name,
        host=cast("str", _awaited_once(given.get("ssh_host", address))),
        port=given.get("ssh_port", 22),
        user=given.get("user", "user"),
        key_file=str(given.get("key_file", "~/.ssh/id_ed25519")),
        host_key=" ".join(given.get("host_key", "").split()[:2]),
    )
    admins = check_setting("Phone.admins", {**given.get("admins", {})}, dict[AdminName, PublicKey])
    admission = given.get("admission") or Admission(
        cable_only=given.get("allow_passwords", "cable") == "cable", admins=admins
    )
    with reading_keywords("Phone"):
        # A test must not depend on the developer's own key, or record it.
        ssh_login.check(None if is_mocked() else Path(host.key_file).expanduser(), admission)
    password = given.get("password", "")
    # A phone's password is usually a PIN, and SSH takes only text.
    secret = pulumi.Output.secret(str(password) if isinstance(password, int) else password)
    unchanged: dict[str, Any] = {key: value for key, value in given.items() if key in _UNCHANGED}
    if "log-opts" in (config := given.get("docker_config", {})):
        unchanged["docker_config"] = {"log-driver": "local", **config}
    return PhoneArgs(host=host, address=address, password=secret, admission=admission, **unchanged)


def _awaited_once(text: pulumi.Input[str]) -> pulumi.Input[str]:
    """Returns an Output for a coroutine, which can be awaited only once."""
    return pulumi.Output.from_input(text) if is_output(text) else text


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
