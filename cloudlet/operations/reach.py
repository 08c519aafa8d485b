"""The least that a daily command such as `ps` needs: a way to each phone, and the last `up`.

Checking the whole lab's file would take longer than such a command itself.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, cast

from components.remote.ssh import Host

from . import plain_file, recorded
from .pulumi_cli import ROOT, PulumiStack
from .recorded import RecordedState, check_simulator_runs


@dataclass(frozen=True, kw_only=True)
class LabHosts:
    """``hosts`` has every phone of the lab's file; ``managers`` is never empty."""

    hosts: Mapping[str, Host]
    managers: Sequence[Host]
    recorded: RecordedState


def open_hosts(stack: PulumiStack) -> LabHosts:
    """Reaches no phone. Raises the errors of :func:`labs.open_lab`."""
    written = plain_file.settings(stack.file) or {}
    if usual := usual_hosts(written, {}):
        check_simulator_runs(stack, Path(next(iter(usual.values())).key_file))
        known = recorded.read(stack)
        hosts = usual_hosts(written, known.outputs.get("phones") or {})
        managers = [name for name in hosts if written["phones"][name]["role"] == "manager"]
        if managers:
            return LabHosts(
                hosts=hosts, managers=[hosts[name] for name in managers], recorded=known
            )
    from .labs import open_without_secrets  # noqa: PLC0415  the checks load slowly

    lab, known = open_without_secrets(stack)
    return LabHosts(hosts=lab.hosts, managers=lab.managers, recorded=known)


def usual_hosts(written: Mapping[str, Any], known: Mapping[str, Any]) -> dict[str, Host]:
    """As :func:`labs.hosts`, from the keys of the lab's file; empty if these keys are unusual."""
    match written:
        case {"phones": dict(), "ssh": {"user": str(user), "privateKeyFile": str(key)}}:
            phones: dict[str, Any] = written["phones"]
        case _:
            return {}
    if plain_file.HIDDEN in f"{phones}{user}{key}" or (key[:1] == "~" and key[:2] != "~/"):
        return {}
    found: dict[str, Host] = {}
    for name, phone in phones.items():
        if not isinstance(phone, dict):
            return {}
        given = cast("dict[str, Any]", phone)
        own: object = given.get("ssh", dict[str, Any]())
        defaults = {"host": given.get("address"), "port": 22, "user": user}
        place = defaults | cast("dict[str, Any]", own) if isinstance(own, dict) else None
        host_key = given.get("hostKey") or known.get(name, {}).get("hostKey") or ""
        match place, host_key, given.get("role") in ("manager", "worker"):
            case {"host": str(host), "port": int(port), "user": str(login)}, str(), True:
                found[name] = Host(
                    name=name,
                    host=host,
                    port=port,
                    user=login,
                    key_file=str(ROOT / Path(key).expanduser()),
                    host_key=" ".join(host_key.split()[:2]),
                )
            case _:
                return {}
    return found
