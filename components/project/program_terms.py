"""Rewords messages for a program's author, who has keyword arguments instead of a lab's file.

Messages are written in the terms of a lab's file, and reworded where they leave cloudlet. Some come
from the phones' scripts, which are the same for both forms.
"""

import re
from collections.abc import Mapping

from .own_program import is_own_program

_COMMAND = "(?:make|cloudlet)"
_SET_SECRET = r"(?:make secret SET=|cloudlet secret set )"
# Patterns and their replacements. They apply in this order. A message may quote a service's log, so
# each pattern must have words that only cloudlet writes.
_OF_STACK = {
    r"write `cloudlet:registry: [^`]*` into the lab's file": "pass registry= to the Stack",
    r"compose: instead of file: in the lab's file": "compose= instead of file=",
    rf"run `{_SET_SECRET}(?:\w+\.)?(\w+)[^`]*`": r'write Stack(secrets={"\1": …})',
    rf"`{_SET_SECRET}(?:\w+\.)?(\w+)[^`]*`": r'Stack(secrets={"\1": …})',
    r"cloudlet:(secrets|logins)\b": r"Stack(\1=…)",
    r"(?:cloudlet:)?stacks\.[\w-]+\.(variables|compose|file)s?\b(?![:.]\S|:)": r"Stack(\1=…)",
    r"under the stack's limits in the lab's file, or ": "",
}
_OF_SWARM = {
    rf"(?:run )?`{_SET_SECRET}password\b[^`]*`": "Phone(password=…)",
    r"`allowPasswords: (\w+)`(?: under cloudlet:ssh)?": r'Phone(allow_passwords="\1")',
    r"ssh\.allowPasswords": "Phone.allow_passwords",
    r"ssh\.privateKeyFile": "Phone.key_file",
    r"\bssh\.admins\b": "Phone.admins",
    r"check ssh\.user,": "check Phone.user,",
    r"add the line `YOUR-NAME: ([^`]*)`": r'add "YOUR-NAME": "\1"',
    r"cloudlet:routing: host": 'Phone(routing="host")',
    r"cloudlet:wifiPassword": "Wifi(password=…)",
    r"cloudlet:wifi\.(\w+)": r"Wifi(\1=…)",
    r"cloudlet:(?:battery\.)?(password|wifi|ceiling)\b": r"Phone(\1=…)",
    r"untriedSwitches: true to cloudlet:battery": "untried_switches=True to the Phone",
    r"cloudlet:battery\.untriedSwitches": "Phone.untried_switches",
    r"(?:cloudlet:)?engine\.registryMirror": "Phone.registry_mirror",
    r"cloudlet:registry: \{phone: ([^}]*)\}(?!`)": r'RegistryPlace(phone="\1", …)',
    r"cloudlet:registry(?!:)": "the RegistryPlace",
    r"(change |\d \()registry\.port\b": r"\1RegistryPlace.port",
    r"registry\.port: the registry": "RegistryPlace.port: the registry",
    r"swarm\.dataPathPort": "data_path_port",
    r"\bphones\.([\w-]+)\.address": r'Phone("\1", address=…)',
    r"\bphones\.([\w-]+)\.ssh\.(host|port)": r'Phone("\1", ssh_\2=…)',
    r"\bphones\.([\w-]+)\.hostKey": r'Phone("\1", host_key=…)',
    r"\bphones\.([\w-]+)\.(labels|availability)": r'Swarm.\2["\1"]',
    r"`role: (manager|worker)`": r"an entry in Swarm(\1s=…)",
    rf"`{_COMMAND} lock[^`]*` records the current one": "write a tag or digest that it has",
    rf"run `{_COMMAND} adopt [^`]*` and (`[^`]*`)": r"remove its Phone, run \1, and add it again",
    rf"first run `{_COMMAND} adopt [^`]*`": "first connect it to the wifi",
    rf"USB cable and run `{_COMMAND} adopt [^`]*`": "USB cable, and write that address as ssh_host",
    r"the lab's file has no cloudlet:backup": "only deploy() schedules them",
    r"cloudlet:(names|backup)\b": r"the setting \1 of a lab that uses deploy()",
}
_OF_PROGRAM = {
    r"cloudlet:(?:phones|stacks)\b|the lab's (?:config )?file\b": "your program",
    r"The lab's file\b": "Your program",
}


def for_stack(text: str) -> str:
    """Rewords a message about a ``Stack`` with keyword arguments, which may be beside a lab."""
    return _replace(for_project(text), _OF_STACK)


def for_program(text: str) -> str:
    """Rewords a message for a program without ``deploy()``."""
    return _replace(text, _OF_SWARM | _OF_STACK | _OF_PROGRAM)


def for_project(text: str) -> str:
    """Returns the message in the terms of the form that the current project uses."""
    return for_program(text) if is_own_program() else text


def _replace(text: str, terms: Mapping[str, str]) -> str:
    for pattern, replacement in terms.items():
        text = re.sub(pattern, replacement, text)
    return text
