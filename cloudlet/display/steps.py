"""Describes a step of Pulumi's engine for the user. Does no I/O."""

from typing import Final

from cloudlet.pulumi_run.events import EngineStep

PHONE: Final = "cloudlet:index:Phone"
SWARM: Final = "cloudlet:index:Swarm"
STACK: Final = "cloudlet:index:Stack"

# For each kind of resource, the texts for creating, updating and deleting it. `{}` is its name.
_WORDS: Final = {
    "RollCall": ("checking that all phones answer",) * 2 + ("",),
    "Contact": ("logging in", "checking the login", "undoing cloudlet's changes"),
    "preflight": ("checking the system",) * 2 + ("",),
    "DockerConfig": ("configuring Docker",) * 2 + ("restoring Docker's settings",),
    "wifi": ("joining the wifi",) * 2 + ("",),
    "WifiJoined": ("joining the wifi",) * 2 + ("",),
    "engine": ("installing Docker", "checking Docker", ""),
    "network": ("opening the firewall",) * 2 + ("",),
    "Step": ("installing {}",) * 2 + ("removing {}",),
    "Facts": ("reading the hardware",) * 2 + ("",),
    "GraphicalInterface": ("switching the graphical interface off",) * 2
    + ("switching the graphical interface on",),
    "OpenPorts": ("opening ports",) * 2 + ("closing ports",),
    "PhonesOnly": ("admitting only the lab's phones",) * 2 + ("removing its firewall rules",),
    "Encryption": ("encrypting the phones' traffic",) * 2 + ("removing WireGuard",),
    "Scheduler": ("installing the scheduler",) * 2 + ("removing the scheduler",),
    "Condition": ("checking the result", "repairing", ""),
    "Copies": ("installing scheduled backups",) * 2 + ("removing scheduled backups",),
    "GeneratedPassword": ("generating the backups' password", "", ""),
    "BackupPasswords": ("checking the backups' password",) * 2 + ("",),
    "Membership": ("joining the swarm", "updating its membership", "leaving the swarm"),
    "SwarmInit": ("creating the swarm", "updating the swarm", "removing the swarm"),
    "SwarmEnd": ("", "", "stopping all services"),
    "KnownManagers": ("recording the managers",) * 2 + ("",),
    "Volumes": ("finding the volumes",) * 2 + ("",),
    "VolumeLabels": ("labelling the volumes' phones",) * 2 + ("",),
    "FolderLabels": ("labelling the folders' phones",) * 2 + ("",),
    "Failover": ("installing failover",) * 2 + ("removing failover",),
    "Standby": ("preparing a standby",) * 2 + ("",),
    "Registry": ("starting the registry",) * 2 + ("removing the registry",),
    "Acme": ("getting the certificate",) * 2 + ("",),
    "FloatingAddress": ("installing the floating address",) * 2
    + ("removing the floating address",),
    "SentImages": ("sending images to the phones",) * 2 + ("",),
    "Image": ("looking up images",) * 2 + ("",),
    "LockedImages": ("checking the locked images",) * 2 + ("",),
    "CachedImage": ("caching images",) * 2 + ("",),
    "BuiltImage": ("building {}",) * 2 + ("",),
    "ImageCleanup": ("recording images",) * 2 + ("removing old images",),
    "Compatibility": ("checking the processors",) * 2 + ("",),
    "Network": ("creating networks",) * 2 + ("removing networks",),
    "Secret": ("creating secrets",) * 2 + ("",),
    "ServiceConfig": ("creating configs",) * 2 + ("",),
    "SharedObject": ("", "", "removing what no service uses"),
    "Service": ("starting {}", "updating {}", ""),
    "Drain": ("", "", "removing {}"),
    "Rollout": ("starting {}", "updating {}", ""),
}
_OTHERS: Final = ("creating {}", "updating {}", "removing {}")
_SUFFIXES: Final = {"Rollout": "-rollout", "Drain": "-drain", "BuiltImage": "-build"}


def short_name(step: EngineStep, owner: str) -> str:
    """Shortens the resource's name: ``web`` for ``shop-web-rollout`` of the stack ``shop``."""
    return step.name.removeprefix(f"{owner}-").removesuffix(_SUFFIXES.get(step.kind, ""))


def describe(step: EngineStep, owner: str) -> str:
    """Returns a format string such as ``starting {}``, where ``{}`` stands for resource names.
    It is empty if the step changes only Pulumi's state."""
    if step.op == "refresh":
        return "reading"
    if step.type.startswith("pulumi:providers:"):
        return ""
    key = short_name(step, owner) if step.kind == "Command" else step.kind
    creating, updating, deleting = _WORDS.get(key, _OTHERS)
    return deleting if step.deletes else creating if step.op == "create" else updating
