"""The data model of a stack, as parsed from its compose files.

Durations are whole nanoseconds and sizes whole bytes, as in the Docker API. ``None`` means that the
file does not set the value, so Swarm's default applies.

A new field needs a default. The hash that detects a changed service (``fingerprints.py``)
omits fields that have their default value, so that upgrading cloudlet restarts no service.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Any, Literal

from .folders.data_folders import DataFolder

Mode = Literal["replicated", "global", "replicated-job", "global-job"]
MountType = Literal["volume", "bind", "tmpfs"]
# With so many retries of its health check, a container never becomes unhealthy.
ENDLESS = 2**31 - 1


@dataclass(frozen=True, kw_only=True)
class Healthcheck:
    """A health check. ``test`` is ``("NONE",)`` if the compose file disables the image's check."""

    test: tuple[str, ...] = ()
    interval: int | None = None
    timeout: int | None = None
    start_period: int | None = None
    retries: int | None = None
    start_interval: int | None = None


# Docker merges these values into an image's own health check, and ignores them without one.
IMAGE_CHECK = Healthcheck(retries=ENDLESS, start_period=300 * 10**9, start_interval=5 * 10**9)


@dataclass(frozen=True, kw_only=True)
class Mount:
    """One volume, bind or tmpfs. ``source`` of a volume is its full name (``<stack>_<volume>``)."""

    type: MountType
    target: str
    source: str = ""
    read_only: bool = False
    propagation: str | None = None
    volume_driver: str | None = None
    volume_driver_options: Mapping[str, str] = frozendict()
    volume_labels: Mapping[str, str] = frozendict()
    volume_no_copy: bool = False
    tmpfs_size: int | None = None
    tmpfs_mode: int | None = None
    volume_subpath: str = ""


@dataclass(frozen=True, kw_only=True)
class Attachment:
    """How a service joins a network; ``network`` is a key of :attr:`StackSpec.networks`."""

    network: str
    aliases: tuple[str, ...] = ()
    driver_options: Mapping[str, str] = frozendict()


@dataclass(frozen=True, kw_only=True)
class Port:
    """A published port. ``published`` is ``None`` if Swarm chooses the number."""

    target: int
    published: int | None = None
    protocol: Literal["tcp", "udp", "sctp"] = "tcp"
    mode: Literal["ingress", "host"] = "ingress"


@dataclass(frozen=True, kw_only=True)
class FileReference:
    """A secret or config mounted into a service. ``source`` is its key in the compose file."""

    source: str
    target: str
    uid: str = "0"
    gid: str = "0"
    mode: int = 0o444


@dataclass(frozen=True, kw_only=True)
class UpdatePolicy:
    """A service's ``update_config`` or ``rollback_config``, with Swarm's defaults.

    ``failure_action`` is ``None`` if the compose file does not set it; Swarm then pauses the
    update. ``no_delay`` is true if the file explicitly sets ``delay`` to 0.
    """

    parallelism: int = 1
    delay: int = 0
    failure_action: str | None = None
    monitor: int = 5_000_000_000
    max_failure_ratio: float = 0.0
    order: Literal["stop-first", "start-first"] = "stop-first"
    no_delay: bool = False


@dataclass(frozen=True, kw_only=True)
class RestartPolicy:
    """A restart policy. The fields repeat Swarm's defaults, because Pulumi's docker provider would
    send zero for an unset field."""

    condition: Literal["none", "on-failure", "any"] = "any"
    delay: int = 5_000_000_000
    max_attempts: int = 0
    window: int = 0


@dataclass(frozen=True, kw_only=True)
class Resources:
    """Resource limits and reservations: CPUs in billionths (``0.5`` is 500_000_000), memory in
    bytes. ``reserve_generic`` lists generic node resources as ``KIND=NUMBER``."""

    limit_nano_cpus: int | None = None
    limit_memory: int | None = None
    limit_pids: int = 0
    reserve_nano_cpus: int | None = None
    reserve_memory: int | None = None
    reserve_generic: tuple[str, ...] = ()


@dataclass(frozen=True, kw_only=True)
class Ulimit:
    """A container's ulimit; ``-1`` means unlimited."""

    name: str
    soft: int
    hard: int


@dataclass(frozen=True, kw_only=True)
class Placement:
    """A service's ``deploy.placement``. A ``max_replicas_per_node`` of 0 means no limit."""

    constraints: tuple[str, ...] = ()
    spread: tuple[str, ...] = ()
    max_replicas_per_node: int = 0


@dataclass(frozen=True, kw_only=True)
class Logging:
    """A service's log settings. With an empty ``driver``, each phone uses its default driver."""

    driver: str
    options: Mapping[str, str] = frozendict()


@dataclass(frozen=True, kw_only=True)
class Content:
    """A secret or a config. ``data`` is its plaintext content, or ``None`` for an external one.

    cloudlet later appends a hash of the content to ``name``, unless ``pinned_name`` is true, which
    means that the compose file sets ``name:`` explicitly.
    """

    name: str
    external: bool = False
    data: bytes | None = field(default=None, repr=False)
    labels: Mapping[str, str] = frozendict()
    pinned_name: bool = False
    template_driver: str = ""


@dataclass(frozen=True, kw_only=True)
class Build:
    """A service's ``build`` section.

    ``context`` is relative to the first compose file, and ``dockerfile`` to the context. ``args``
    may contain secrets. ``secrets`` are build secrets by id. If ``platforms`` is empty, the image
    is built for the phones' architectures. ``owner`` is the service whose section this is, if this
    service only names the image.
    """

    context: str
    dockerfile: str = "Dockerfile"
    target: str = ""
    args: Mapping[str, str] = field(default_factory=dict[str, str], repr=False)
    secrets: Mapping[str, Content] = frozendict()
    platforms: tuple[str, ...] = ()
    pull: bool = False
    no_cache: bool = False
    owner: str = ""


@dataclass(frozen=True, kw_only=True)
class SecretMark:
    """A secret ``value`` under a service's compose ``key``. In a map, such as the environment,
    ``entry`` is the name that has it."""

    key: str
    entry: str = ""
    value: str = field(repr=False)


@dataclass(frozen=True, kw_only=True)
class Schedule:
    """When a scheduled job runs. ``timezone`` is empty if nothing sets one. ``timeout`` limits
    each run, unless it is 0."""

    cron: str
    timezone: str = ""
    timeout: int = 0

    @property
    def zone(self) -> str:
        return self.timezone or "UTC"


@dataclass(frozen=True, kw_only=True)
class SecretPlaces:
    """Where a stack's secrets have become numbers or names."""

    keys: frozenset[tuple[str, str]] = frozenset()
    """Pairs of a service and a compose key, all of whose values a plan hides."""
    variables: frozenset[tuple[str, str]] = frozenset()
    """Pairs of a service and the secret name of a variable in its environment."""
    names: frozenset[str] = frozenset()
    """Ports, and names of labels, images and Docker objects. The state has them as plain text."""
    masks: Mapping[str, str] = frozendict()
    """What a message shows in the place of each text."""


@dataclass(frozen=True, kw_only=True)
class Service:
    """One service. ``name`` is its compose key; Swarm's name is ``<stack>_<name>``.

    ``environment`` and ``command`` may contain plaintext secrets. ``entrypoint`` and ``command``
    are Docker's ``Command`` and ``Args``. ``labels`` is ``deploy.labels``, and ``container_labels``
    is ``labels``; both include ``com.docker.stack.namespace``. With ``build``, the service runs the
    built image, and ``image`` is only its name. ``dependencies.py`` explains ``depends_on_*``.

    ``placement/`` sets ``guard_port``, ``pinned_volumes``, ``pinned_folders`` and
    ``default_sysctls``; no compose file does.
    """

    name: str
    image: str
    build: Build | None = None
    entrypoint: tuple[str, ...] = ()
    command: tuple[str, ...] = ()
    environment: Mapping[str, str] = field(default_factory=dict[str, str], repr=False)
    labels: Mapping[str, str] = frozendict()
    container_labels: Mapping[str, str] = frozendict()
    hostname: str | None = None
    user: str | None = None
    working_dir: str | None = None
    stop_signal: str | None = None
    stop_grace_period: int = 10_000_000_000
    init: bool | None = None
    read_only: bool = False
    cap_add: tuple[str, ...] = ()
    cap_drop: tuple[str, ...] = ()
    sysctls: Mapping[str, str] = frozendict()
    dns: tuple[str, ...] = ()
    dns_search: tuple[str, ...] = ()
    dns_options: tuple[str, ...] = ()
    extra_hosts: tuple[tuple[str, str], ...] = ()
    isolation: str | None = None
    healthcheck: Healthcheck | None = None
    mounts: tuple[Mount, ...] = ()
    attachments: tuple[Attachment, ...] = ()
    ports: tuple[Port, ...] = ()
    secrets: tuple[FileReference, ...] = ()
    configs: tuple[FileReference, ...] = ()
    mode: Mode = "replicated"
    replicas: int = 1
    update: UpdatePolicy = UpdatePolicy()
    rollback: UpdatePolicy = UpdatePolicy()
    restart: RestartPolicy = RestartPolicy()
    resources: Resources = Resources()
    placement: Placement = Placement()
    endpoint_mode: Literal["vip", "dnsrr"] | None = None
    logging: Logging | None = None
    depends_on: tuple[str, ...] = ()
    depends_on_done: tuple[str, ...] = ()
    depends_on_outside: tuple[str, ...] = ()
    host_ports: tuple[Port, ...] | None = None
    """The ``ports`` of a service in the host network, which only the phones' firewalls use."""
    closed_ports: tuple[Port, ...] = field(default=(), compare=False)
    """The ``ports`` that stay unpublished, but that a hostname may lead to; excluded from the
    fingerprint."""
    has_no_network: bool = field(default=False, compare=False)
    """Whether its file says ``network_mode: none``; excluded from the fingerprint."""
    proxied_ports: tuple[int, ...] = field(default=(), compare=False)
    """The container's ports to which hostnames lead; excluded from the fingerprint."""
    called_hostnames: tuple[str, ...] = field(default=(), compare=False)
    """The hostnames of other services in this one's settings; likewise excluded."""
    written_start_period: int | None = field(default=None, compare=False)
    """The health check's ``start_period`` before cloudlet extended it; likewise excluded."""
    has_written_order: bool = field(default=False, compare=False)
    """Whether its file sets ``update_config.order``; likewise excluded."""
    ulimits: tuple[Ulimit, ...] = ()
    tty: bool = False
    stdin_open: bool = False
    oom_score_adj: int = 0
    group_add: tuple[str, ...] = ()
    depends_on_started: tuple[str, ...] = ()
    depends_on_restart: tuple[str, ...] = ()
    as_compose: bool = False
    """Whether the service comes from a ``docker compose`` file."""
    may_end: bool = False
    """Whether its compose file lets the service exit, although Swarm would restart it."""
    as_written: Mapping[str, Any] = field(default_factory=dict[str, Any], repr=False)
    """The original values of the fields that :func:`with_defaults` has changed."""
    guard_port: int = 0
    pinned_volumes: tuple[str, ...] = ()
    pinned_folders: tuple[str, ...] = ()
    default_sysctls: Mapping[str, str] = frozendict()
    own_hosts: tuple[tuple[str, str], ...] = ()
    """Hosts entries that cloudlet adds for the lab's hostnames; excluded from the fingerprint."""
    secret_marks: frozenset[SecretMark] = field(default=frozenset(), repr=False, compare=False)
    """Where values from secret sources were inserted; excluded from the fingerprint."""
    schedule: Schedule | None = None
    stopped: bool = False
    """Whether the owner has stopped its stack. It is placed and checked as if it ran."""
    no_new_privileges: bool = False

    @property
    def started_replicas(self) -> int:
        """The number of tasks that `up` starts for a replicated service."""
        return 0 if self.schedule or self.stopped else self.replicas

    @property
    def written_ports(self) -> tuple[Port, ...]:
        """The ports as the compose file declares them, before cloudlet moves or removes any."""
        return self.as_written.get("ports", self.ports)


def with_defaults(service: Service, /, **changes: Any) -> Service:
    """Returns a copy of ``service`` with ``changes`` applied. The hash that detects a changed
    service ignores them, so a running service gets them only when something else updates it."""
    written = {key: getattr(service, key) for key in changes}
    return replace(service, **changes, as_written={**written, **service.as_written})


@dataclass(frozen=True, kw_only=True)
class Network:
    """A network, by its ``name`` in Swarm. cloudlet never creates or removes an external one."""

    name: str
    external: bool = False
    driver: str = "overlay"
    attachable: bool = False
    internal: bool = False
    labels: Mapping[str, str] = frozendict()
    options: Mapping[str, str] = frozendict()
    subnets: tuple[str, ...] = ()
    ipam_driver: str | None = None


@dataclass(frozen=True, kw_only=True)
class Replacement:
    """The service that ``x-cloudlet-replaced-by`` names. ``shown`` is its name for messages."""

    service: str
    shown: str


# Recorded in place of the hash ``ImageVolumes.definition``, so that the next `up` asks again.
UNKNOWN_DEFINITION = "unknown"


@dataclass(frozen=True, kw_only=True)
class ImageVolumes:
    """The ``VOLUME`` paths of a service's image that have a named volume. ``image`` and
    ``definition`` are hashes, which show when the paths must be looked up again."""

    paths: tuple[str, ...] = ()
    image: str = ""
    definition: str = ""
    declared: tuple[str, ...] = field(default=(), compare=False)
    """All its ``VOLUME`` paths, if this run has looked them up. The state does not have them."""


@dataclass(frozen=True, kw_only=True)
class StackSpec:
    """One parsed stack. ``networks`` has only those that a service uses, as in Swarm.

    ``fixed_volumes``: maps each explicit volume ``name:`` to its key under ``volumes:``.
    ``phones_needed``: the minimum number of phones that must meet each service's constraints.
    ``same_word_size``: services whose phones must be all 32-bit or all 64-bit. ``replaced``:
    services left out of ``services`` because of ``x-cloudlet-replaced-by``. ``warnings``: messages
    about compose keys that Swarm ignores or that behave unexpectedly. ``secret_values``: the
    texts with a secret in images and top-level objects; services have ``secret_marks``. ``notes``:
    lines for the preview on how ``docker compose`` files were translated into a Swarm stack.
    """

    name: str
    services: Mapping[str, Service]
    networks: Mapping[str, Network] = frozendict()
    secrets: Mapping[str, Content] = frozendict()
    configs: Mapping[str, Content] = frozendict()
    fixed_volumes: Mapping[str, str] = frozendict()
    phones_needed: Mapping[str, int] = frozendict()
    same_word_size: tuple[str, ...] = ()
    # By service, the variable in its image's tag.
    tag_variables: Mapping[str, str] = field(default_factory=dict[str, str], compare=False)
    replaced: Mapping[str, Replacement] = frozendict()
    warnings: tuple[str, ...] = ()
    notes: tuple[str, ...] = ()
    data_folders: tuple[DataFolder, ...] = ()
    image_volumes: Mapping[str, ImageVolumes] = frozendict()
    secret_values: frozenset[str] = field(default=frozenset(), repr=False)
    # The env files and the files of secrets, relative to the first compose file.
    secret_files: frozenset[str] = field(default=frozenset(), repr=False, compare=False)
    # The variables that the files use, but that have no value.
    unset_variables: tuple[str, ...] = field(default=(), repr=False, compare=False)
    # By service, the environment's entries that lack an optional credential, with its variable.
    optional_credentials: Mapping[str, Mapping[str, str]] = field(
        default_factory=dict[str, Mapping[str, str]], repr=False, compare=False
    )
    # The lab-wide secrets that replace a different value of an env file, each with that file.
    shadowing: Mapping[str, str] = field(default_factory=dict[str, str], repr=False, compare=False)
    secret_places: SecretPlaces = field(default_factory=SecretPlaces, repr=False, compare=False)


def services_by_name(stacks: Mapping[str, StackSpec]) -> dict[str, tuple[StackSpec, Service]]:
    """Returns each service with its stack, by the service's name in Swarm."""
    return {
        f"{stack.name}_{key}": (stack, service)
        for stack in stacks.values()
        for key, service in stack.services.items()
    }
