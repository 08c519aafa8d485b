"""The schema of a Swarm service's properties, as pulumi-docker 5.2.0 defines it."""

from typing import Any, Final

from . import conversions as to
from . import validators as valid
from .schema import Attr, Block, Resource
from .schema_objects import labels


def _text(**options: Any) -> Attr:
    return Attr(kind="string", **options)


def _time(default: str | None = None, **options: Any) -> Attr:
    options = {"convert": to.DURATION, "reads_zero": default is not None, **options}
    return _text(default=default, validate=valid.duration, **options)


def _number(**options: Any) -> Attr:
    return Attr(kind="int", **{"reads_zero": True, **options})


def _count(default: int | None = None, **options: Any) -> Attr:
    return _number(default=default, validate=valid.not_negative, **options)


def _flag(**options: Any) -> Attr:
    return Attr(kind="bool", **options)


def _texts(tf: str = "", **options: Any) -> Attr:
    return Attr(kind="list", tf=tf, **options)


def _one(block: Block, **options: Any) -> Attr:
    return Attr(kind="list", one=True, block=block, **options)


def _file(kind: str) -> Block:
    return {
        "fileGid": _text(default="0", api="File.GID", always=True),
        "fileMode": _count(0o444, api="File.Mode", always=True),
        "fileName": _text(required=True, api="File.Name", always=True),
        "fileUid": _text(default="0", api="File.UID", always=True),
        f"{kind}Id": _text(required=True, api=f"{kind.title()}ID", always=True),
        f"{kind}Name": _text(always=True),
    }


_PROPAGATIONS: Final = ("private", "rprivate", "shared", "rshared", "slave", "rslave")

_MOUNT: Final[Block] = {
    "bindOptions": _one(
        {"propagation": _text(default="rprivate", validate=valid.one_of(*_PROPAGATIONS))}
    ),
    "readOnly": _flag(),
    "source": _text(),
    "target": _text(required=True),
    "tmpfsOptions": _one({"mode": _number(convert=to.PERMISSIONS), "sizeBytes": _number()}),
    "type": _text(required=True, validate=valid.one_of("bind", "volume", "tmpfs")),
    "volumeOptions": _one(
        {
            "driverName": _text(api="DriverConfig.Name"),
            "driverOptions": Attr(kind="map", api="DriverConfig.Options"),
            "labels": labels(fixed=True),
            "noCopy": _flag(reads_zero=True),
        }
    ),
}

_HEALTHCHECK: Final[Block] = {
    "interval": _time("0s"),
    "retries": _count(0),
    "startPeriod": _time("0s"),
    "tests": _texts("test", api="Test"),
    "timeout": _time("0s"),
}

_SELINUX: Final[Block] = {
    "disable": _flag(always=True),
    **dict.fromkeys(("level", "role", "type", "user"), _text(always=True)),
}

_PRIVILEGES: Final[Block] = {
    "credentialSpec": _one({"file": _text(always=True), "registry": _text(always=True)}),
    "seLinuxContext": _one(_SELINUX, api="SELinuxContext"),
}

_DNS: Final[Block] = {
    "nameservers": _texts(required=True),
    "options": _texts(),
    "searches": _texts("search", api="Search"),
}

_HOST: Final[Block] = {
    "host": _text(required=True, force_new=True),
    "ip": _text(required=True, force_new=True),
}

_CONTAINER_SPEC: Final[Block] = {
    "args": _texts(),
    "capAdds": _texts("cap_add", api="CapabilityAdd"),
    "capDrops": _texts("cap_drop", api="CapabilityDrop"),
    "commands": _texts("command", api="Command"),
    "configs": Attr(kind="set", block=_file("config")),
    "dir": _text(),
    "dnsConfig": _one(_DNS, computed=True, api="DNSConfig", always=True),
    "env": Attr(kind="map", convert=to.ENVIRONMENT),
    "groups": _texts(),
    "healthcheck": _one(_HEALTHCHECK, computed=True, always=True),
    "hostname": _text(),
    "hosts": Attr(kind="set", force_new=True, block=_HOST, convert=to.HOSTS),
    "image": _text(required=True),
    "init": _flag(computed=True, always=True),
    "isolation": _text(default="default", validate=valid.one_of("default", "process", "hyperv")),
    "labels": labels(fixed=True),
    "mounts": Attr(kind="set", block=_MOUNT),
    "privileges": _one(_PRIVILEGES),
    "readOnly": _flag(),
    "secrets": Attr(kind="set", block=_file("secret")),
    "stopGracePeriod": _time(computed=True, always=True),
    "stopSignal": _text(),
    "sysctl": Attr(kind="map", force_new=True, api="Sysctls"),
    "user": _text(),
}

_LIMITS: Final[Block] = {"memoryBytes": _number(), "nanoCpus": _number(api="NanoCPUs")}

_GENERIC: Final[Block] = {
    "discreteResourcesSpecs": Attr(kind="set", tf="discrete_resources_spec"),
    "namedResourcesSpecs": Attr(kind="set", tf="named_resources_spec"),
}

_RESOURCES: Final[Block] = {
    "limits": _one(_LIMITS),
    "reservation": _one(
        {"genericResources": _one(_GENERIC, convert=to.GENERIC_RESOURCES), **_LIMITS},
        api="Reservations",
    ),
}

_PLATFORM: Final[Block] = {
    "architecture": _text(required=True),
    "os": _text(required=True, api="OS"),
}

_PLACEMENT: Final[Block] = {
    "constraints": Attr(kind="set", plain_hash=True),
    "maxReplicas": _count(),
    "platforms": Attr(kind="set", block=_PLATFORM),
    "prefs": Attr(kind="set", plain_hash=True, api="Preferences", convert=to.PREFERENCES),
}

_NETWORK: Final[Block] = {
    "aliases": Attr(kind="set", force_new=True, plain_hash=True),
    "driverOpts": Attr(kind="set", force_new=True, convert=to.OPTIONS, keeps_order=True),
    "id": _text(force_new=True, api="Target", always=True),
    # Sent only without an id.
    "name": _text(force_new=True, api="Target", write_only=True),
}

_RESTART_POLICY: Final[Block] = {
    "condition": _text(validate=valid.one_of("none", "on-failure", "any")),
    "delay": _time(convert=to.OPTIONAL_DURATION, always=True),
    "maxAttempts": _count(always=True, reads_zero=False),
    "window": _time(convert=to.OPTIONAL_DURATION, always=True),
}

_TASK_SPEC: Final[Block] = {
    "containerSpec": _one(_CONTAINER_SPEC, required=True),
    "forceUpdate": _count(computed=True, always=True),
    "logDriver": _one({"name": _text(required=True, reads_zero=True), "options": Attr(kind="map")}),
    "networksAdvanceds": Attr(kind="set", block=_NETWORK, tf="networks_advanced", api="Networks"),
    "placement": _one(_PLACEMENT, computed=True, always=True),
    "resources": _one(_RESOURCES, computed=True, always=True),
    "restartPolicy": _one(_RESTART_POLICY, computed=True, always=True),
    "runtime": _text(computed=True, validate=valid.one_of("container", "plugin")),
}

_RATIO: Final = _text(
    default="0.0", validate=valid.ratio, ratio=True, convert=to.RATIO, always=True, reads_zero=True
)


def _update(*failure_actions: str) -> Attr:
    return _one(
        {
            "delay": _time("0s"),
            "failureAction": _text(default="pause", validate=valid.one_of(*failure_actions)),
            "maxFailureRatio": _RATIO,
            "monitor": _time("5s"),
            "order": _text(
                default="stop-first", validate=valid.one_of("stop-first", "start-first")
            ),
            "parallelism": _count(1, always=True),
        }
    )


_PORT: Final[Block] = {
    "name": _text(),
    "protocol": _text(default="tcp", validate=valid.one_of("tcp", "udp", "sctp")),
    "publishMode": _text(default="ingress", validate=valid.one_of("host", "ingress")),
    "publishedPort": _number(computed=True),
    "targetPort": _number(required=True),
}

_ENDPOINT: Final[Block] = {
    "mode": _text(computed=True, validate=valid.one_of("vip", "dnsrr")),
    "ports": Attr(kind="list", block=_PORT),
}

_MODE: Final[Block] = {
    "global": _flag(default=False, convert=to.PRESENCE, always=True, reads_zero=True),
    "replicated": _one({"replicas": _count(1, always=True)}, computed=True),
}

_AUTH: Final[Block] = {
    "password": _text(default="", force_new=True, sensitive=True),
    "serverAddress": _text(required=True, force_new=True),
    "username": _text(default="", force_new=True),
}

SERVICE: Final = Resource(
    token="docker:index/service:Service",
    title="service",
    schema_version=2,
    attrs={
        "auth": _one(_AUTH, force_new=True, api=None),
        "convergeConfig": _one({"delay": _time("7s"), "timeout": _time("3m")}, api=None),
        "endpointSpec": _one(_ENDPOINT, computed=True, always=True),
        "labels": labels(fixed=False, computed=True, always=True),
        "mode": _one(_MODE, computed=True, force_new=True, always=True),
        "name": _text(required=True, force_new=True),
        "rollbackConfig": _update("pause", "continue"),
        "taskSpec": _one(_TASK_SPEC, required=True, api="TaskTemplate"),
        "updateConfig": _update("pause", "continue", "rollback"),
    },
)
