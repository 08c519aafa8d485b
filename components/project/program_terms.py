"""Names settings in messages: as keys of a lab's file, or as a program's keyword arguments.

Call these functions when the message is written, not in a module's constant: the form in use is
not known yet when a module is imported.
"""

import re
import threading
from collections.abc import Generator
from contextlib import contextmanager
from typing import Final, Literal

from components.run import shared

from .own_program import is_own_program

Component = Literal["Phone", "Stack"]

_OF_PHONE: Final = {
    "cloudlet:cleanup": "Phone(cleanup=…)",
    "cloudlet:engine: {checkUpdates: false}": "Phone(check_updates=False)",
    "cloudlet:engine.registryMirror": "Phone.registry_mirror",
    "cloudlet:password": "Phone(password=…)",
    "cloudlet:routing: host": 'Phone(routing="host")',
    "cloudlet:wifi": "Phone(wifi=…)",
    "cloudlet:wifi.ssid": "Wifi(ssid=…)",
    "cloudlet:wifi.static": "Wifi(static=…)",
    "cloudlet:wifi.static.dns": "Wifi(static=…).dns",
    "cloudlet:wifiPassword": "Wifi(password=…)",
    "ssh.admins": "Phone.admins",
    "ssh.allowPasswords": "Phone.allow_passwords",
    "ssh.privateKeyFile": "Phone.key_file",
    "ssh.user": "Phone.user",
}
_OF_STACK: Final = {
    "cloudlet:logins": "Stack(logins=…)",
    "cloudlet:secrets": "Stack(secrets=…)",
}
_OF_LAB: Final = {
    "cloudlet:backup": "the setting backup of a lab that uses deploy()",
    "cloudlet:backup: false": "Swarm(backup=False)",
    "cloudlet:names": "the setting names of a lab that uses deploy()",
    "cloudlet:phones": "your program",
    "cloudlet:registry": "the RegistryPlace",
    "cloudlet:stacks": "your program",
    "cloudlet:swarm: {encrypt: false}": "SwarmSettings(encrypt=False)",
    "registry.port": "RegistryPlace.port",
    "swarm.admit": "SwarmSettings(admit=…)",
    "swarm.addressPool": "address_pool",
    "swarm.dataPathPort": "data_path_port",
}
_OF_ONE_PHONE: Final = {
    "address": 'Phone("{}", address=…)',
    "availability": 'Swarm.availability["{}"]',
    "hostKey": 'Phone("{}", host_key=…)',
    "labels": 'Swarm.labels["{}"]',
    "ssh.host": 'Phone("{}", ssh_host=…)',
}
_KEY_IN_SCRIPT: Final = re.compile(
    r"\b(cloudlet:(routing: host|backup(: false)?|wifi(Password|\.ssid|\.static)?)"
    r"|ssh\.allowPasswords|swarm\.admit)\b|cloudlet:swarm: \{encrypt: false\}"
)
_ADDRESS_IN_SCRIPT: Final = re.compile(r"\bphones\.([\w-]+)\.address\b")


class _Reading(threading.local):
    """The component whose keyword arguments this thread is reading."""

    component: Component | None = None


@contextmanager
def reading_keywords(component: Component) -> Generator[None]:
    """Makes the block's messages name this component's arguments, even beside ``deploy()``."""
    reading = shared(_Reading)
    outer, reading.component = reading.component, component
    try:
        yield
    finally:
        reading.component = outer


def by_form(*, lab: str, program: str, of: Component | None = None) -> str:
    """Returns the wording for the form in use. ``of`` is the component that has the setting."""
    if of is not None and shared(_Reading).component == of:
        return program
    return program if is_own_program() else lab


def lab_source() -> str:
    """Returns the words for the place where the user declares phones and stacks."""
    return by_form(lab="the lab's file", program="your program")


def setting_name(key: str) -> str:
    """Returns this key of a lab's file, or what a program has in its place."""
    if key in _OF_PHONE:
        return by_form(lab=key, program=_OF_PHONE[key], of="Phone")
    if key in _OF_STACK:
        return by_form(lab=key, program=_OF_STACK[key], of="Stack")
    return by_form(lab=key, program=_OF_LAB[key])


def phone_setting(phone: str, key: str) -> str:
    """Returns ``phones.PHONE.KEY``, or what a program has in its place."""
    return by_form(lab=f"phones.{phone}.{key}", program=_OF_ONE_PHONE[key].format(phone))


def role_setting(role: Literal["manager", "worker"]) -> str:
    """Returns what gives a phone this role."""
    return by_form(lab=f"`role: {role}`", program=f"an entry in Swarm({role}s=…)")


def stack_setting(stack: str, key: Literal["compose", "files"]) -> str:
    """Returns ``stacks.STACK.KEY``, or the argument that a ``Stack`` has in its place."""
    keyword = "file" if key == "files" else key
    return by_form(lab=f"stacks.{stack}.{key}", program=f"Stack({keyword}=…)", of="Stack")


def with_setting_names(output: str) -> str:
    """Replaces the keys in the output of a phone's script. A script cannot ask for the form: its
    text is the same in both, so that switching between them runs no step again."""
    output = output.replace("wifi from the lab's file", f"wifi from {lab_source()}")
    output = _ADDRESS_IN_SCRIPT.sub(lambda key: phone_setting(key[1], "address"), output)
    return _KEY_IN_SCRIPT.sub(lambda key: setting_name(key[0]), output)
