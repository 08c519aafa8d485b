"""Turns a compose service into the spec that ``docker stack deploy`` sends. Does no I/O.

``cli/compose/convert/service.go`` of docker/cli does the same. Values that the file does not set
are left out, and lists have Docker's order, so that reordering the file restarts no task.
"""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, replace
from typing import Any, cast

from components.compose import Attachment, FileReference, Mount, Port, Service, UpdatePolicy, slots
from components.compose.identifiers import NAMESPACE_LABEL, PERIODIC_LABEL
from components.compose.keys.labels import closed_pages
from components.compose.model import Healthcheck, RestartPolicy
from components.compose.storage import folders_constraint, home_constraint, is_remote
from components.compose.units import SECOND
from components.remote.swarm_objects import (
    AttachmentSpec,
    BindOptions,
    ContainerSpec,
    DnsSpec,
    DriverSpec,
    EndpointSpec,
    HealthSpec,
    ModeSpec,
    MountSpec,
    PlacementSpec,
    PlatformSpec,
    PortSpec,
    PrivilegesSpec,
    ReplicatedJobMode,
    ResourceAmounts,
    ResourcesSpec,
    RestartSpec,
    ServiceSpec,
    TaskSpec,
    TmpfsOptions,
    UpdateSpec,
    VolumeOptions,
)

from .idle import as_deployed
from .periodic import is_periodic

# Marks a string as a Pulumi secret if it contains one of the lab's secrets.
Conceal = Callable[[str], Any]
# The default delay between two task updates: long enough for a manager to see a failed task.
PAUSE = 2 * SECOND
# An alias that distinguishes cloudlet's entries in /etc/hosts from those of the compose file.
OWN_HOST = "cloudlet-proxy"


@dataclass(frozen=True, kw_only=True)
class ServiceReferences:
    """The Docker objects that a service uses, by compose key: ids of networks, and (id, name) of
    secrets and configs. They may be unknown in a preview."""

    stack: str
    networks: Mapping[str, Any]
    secrets: Mapping[str, tuple[Any, Any]]
    configs: Mapping[str, tuple[Any, Any]]
    conceal: Conceal


def service_spec(
    service: Service, image: Any, platforms: Any, around: ServiceReferences
) -> ServiceSpec:
    """Builds Docker's service spec. ``image`` has a digest; ``platforms`` are in Swarm's format."""
    service = as_deployed(service)
    task = TaskSpec(
        ContainerSpec=_container(service, image, around),
        Placement={"Platforms": platforms, **_placement(service, around.stack)},
        LogDriver=_log_driver(service, around),
        RestartPolicy=_restart(service.restart),
        Networks=[_network(item, around) for item in service.attachments],
    )
    ports = [_port(port) for port in sorted(_ports(service), key=_port_order)]
    # Monitoring on the phones would report a page with a closed port as dead.
    closed = closed_pages(service)
    labels = {key: value for key, value in service.labels.items() if key not in closed}
    spec = ServiceSpec(
        Name=f"{around.stack}_{service.name}",
        Labels=_texts(labels, around),
        UpdateConfig=_policy(_with_default_delay(service)),
        RollbackConfig=_policy(service.rollback),
        Mode=_mode(service),
        TaskTemplate={**_omit_empty(task), "Resources": _resources(service)},
        EndpointSpec=_omit_empty(EndpointSpec(Mode=service.endpoint_mode or "vip", Ports=ports)),
    )
    if is_periodic(spec):
        spec["Labels"][PERIODIC_LABEL] = "true"
    return _omit_empty(spec)


def scheduler_platforms(platforms: Iterable[str]) -> list[PlatformSpec]:
    """Converts image platforms, such as ``linux/arm/v7``, to Swarm's placement platforms.

    Like the Docker CLI, it omits the architecture for 32-bit ARM, which nodes name differently.
    """
    parts = [platform.split("/") for platform in platforms]
    return [
        _omit_empty(PlatformSpec(OS=system, Architecture=kind if kind != "arm" else ""))
        for system, kind, *_ in parts
    ]


def is_remote_mount(mount: MountSpec) -> bool:
    """Returns whether a service's mount is a network volume, such as NFS."""
    options = mount.get("VolumeOptions") or {}
    driver = options.get("DriverConfig") or {}
    settings: dict[str, str] = driver.get("Options") or {}
    return is_remote(driver.get("Name"), settings)


def stack_of(spec: ServiceSpec) -> str:
    """Returns the name of a service's stack; empty if it has none."""
    return (spec.get("Labels") or {}).get(NAMESPACE_LABEL, "")


def image_of(spec: ServiceSpec) -> str:
    """Returns the image reference in a service's spec."""
    return spec["TaskTemplate"]["ContainerSpec"]["Image"]


def is_job(spec: ServiceSpec) -> bool:
    """Returns whether the service is a replicated or global job."""
    return any(mode.endswith("Job") for mode in spec["Mode"])


def constraints_of(spec: ServiceSpec) -> list[str]:
    """Returns a copy of the placement constraints in a service's spec."""
    placement = spec["TaskTemplate"].get("Placement") or {}
    return [*(placement.get("Constraints") or ())]


def set_constraints(spec: ServiceSpec, constraints: list[str]) -> None:
    """Replaces the placement constraints in a service's spec."""
    spec["TaskTemplate"].setdefault("Placement", {})["Constraints"] = constraints


def _omit_empty[Fields: Mapping[str, object]](fields: Fields) -> Fields:
    """Drops empty fields, which Docker treats like missing ones."""
    kept = {key: value for key, value in fields.items() if value not in (None, "", 0, [], {})}
    return cast("Fields", kept)


def _texts(values: Mapping[str, str], around: ServiceReferences) -> dict[str, Any]:
    """Marks values that contain a secret as Pulumi secrets. Any compose string may contain one."""
    return {key: around.conceal(values[key]) for key in sorted(values)}


def _text(value: str | None, around: ServiceReferences) -> Any:
    return around.conceal(value) if value else None


def _log_driver(service: Service, around: ServiceReferences) -> DriverSpec:
    if not service.logging:
        return {}
    return {"Name": service.logging.driver, "Options": _texts(service.logging.options, around)}


def _mode(service: Service) -> ModeSpec:
    match service.mode:
        case "replicated":
            return {"Replicated": {"Replicas": service.replicas}}
        case "global":
            return {"Global": {}}
        case "replicated-job":
            runs = ReplicatedJobMode(
                MaxConcurrent=service.replicas, TotalCompletions=service.replicas
            )
            return {"ReplicatedJob": runs}
        case "global-job":
            return {"GlobalJob": {}}


def _container(service: Service, image: Any, around: ServiceReferences) -> ContainerSpec:
    environment = service.environment
    container = ContainerSpec(
        Image=image,
        Labels=_texts(service.container_labels, around),
        Command=[around.conceal(item) for item in service.entrypoint],
        Args=[around.conceal(item) for item in service.command],
        Hostname=_text(service.hostname, around),
        Env=[around.conceal(f"{key}={environment[key]}") for key in sorted(environment)],
        Dir=_text(service.working_dir, around),
        User=_text(service.user, around),
        Groups=[around.conceal(group) for group in service.group_add],
        StopSignal=service.stop_signal or "",
        TTY=service.tty,
        OpenStdin=service.stdin_open,
        ReadOnly=service.read_only,
        Hosts=[
            *(f"{ip} {host}" for host, ip in service.extra_hosts),
            *(f"{ip} {host} {OWN_HOST}" for host, ip in service.own_hosts),
        ],
        DNSConfig=_omit_empty(
            DnsSpec(
                Nameservers=list(service.dns),
                Search=list(service.dns_search),
                Options=list(service.dns_options),
            )
        ),
        Healthcheck=health_spec(service.healthcheck, around.conceal) or {},
        Mounts=[_mount(item, around) for item in slots.folded(service.mounts)],
        Secrets=_files("Secret", service.secrets, around.secrets),
        Configs=_files("Config", service.configs, around.configs),
        Isolation=service.isolation or "",
        Sysctls=_texts({**service.default_sysctls, **service.sysctls}, around),
        CapabilityAdd=list(service.cap_add),
        CapabilityDrop=list(service.cap_drop),
        Ulimits=[
            {"Name": limit.name, "Soft": limit.soft, "Hard": limit.hard}
            for limit in sorted(service.ulimits, key=lambda limit: limit.name)
        ],
        OomScoreAdj=service.oom_score_adj,
        Privileges=_omit_empty(PrivilegesSpec(NoNewPrivileges=service.no_new_privileges)),
    )
    container = _omit_empty(container)
    # 0 and false are meaningful for these two fields, so they are not omitted.
    if service.init is not None:
        container["Init"] = service.init
    return {**container, "Image": image, "StopGracePeriod": service.stop_grace_period}


def health_spec(check: Healthcheck | None, conceal: Callable[[str], Any]) -> HealthSpec | None:
    """Converts a compose file's health check to the form that Docker's API takes."""
    if check is None:
        return None
    return _omit_empty(
        HealthSpec(
            Test=[conceal(item) for item in check.test],
            Interval=check.interval or 0,
            Timeout=check.timeout or 0,
            StartPeriod=check.start_period or 0,
            StartInterval=check.start_interval or 0,
            Retries=check.retries or 0,
        )
    )


def _mount(mount: Mount, around: ServiceReferences) -> MountSpec:
    driver = _omit_empty(
        DriverSpec(
            Name=mount.volume_driver or "", Options=_texts(mount.volume_driver_options, around)
        )
    )
    return _omit_empty(
        MountSpec(
            Type=mount.type,
            Source=mount.source,
            Target=mount.target,
            ReadOnly=mount.read_only,
            BindOptions=_omit_empty(BindOptions(Propagation=mount.propagation or "")),
            VolumeOptions=_omit_empty(
                VolumeOptions(
                    NoCopy=mount.volume_no_copy,
                    Labels=_texts(mount.volume_labels, around),
                    DriverConfig=driver,
                    Subpath=mount.volume_subpath,
                )
            ),
            TmpfsOptions=_omit_empty(
                TmpfsOptions(SizeBytes=mount.tmpfs_size or 0, Mode=mount.tmpfs_mode or 0)
            ),
        )
    )


def _files(
    kind: str, items: tuple[FileReference, ...], objects: Mapping[str, tuple[Any, Any]]
) -> list[Any]:
    return [
        {
            f"{kind}ID": objects[item.source][0],
            f"{kind}Name": objects[item.source][1],
            "File": {"Name": item.target, "UID": item.uid, "GID": item.gid, "Mode": item.mode},
        }
        for item in sorted(items, key=lambda file: file.source)
    ]


def _network(item: Attachment, around: ServiceReferences) -> AttachmentSpec:
    attachment = AttachmentSpec(Target=around.networks[item.network])
    if item.aliases:
        attachment["Aliases"] = list(item.aliases)
    if item.driver_options:
        attachment["DriverOpts"] = _texts(item.driver_options, around)
    return attachment


def _ports(service: Service) -> tuple[Port, ...]:
    if not (number := service.guard_port):
        return service.ports
    return (*service.ports, Port(target=number, published=number, protocol="udp", mode="host"))


def _port_order(port: Port) -> tuple[int, int, str, str]:
    return port.published or 0, port.target, port.protocol, port.mode


def _port(port: Port) -> PortSpec:
    spec = PortSpec(Protocol=port.protocol, TargetPort=port.target, PublishMode=port.mode)
    return {**spec, "PublishedPort": port.published} if port.published else spec


def _placement(service: Service, stack: str) -> PlacementSpec:
    placement, pins = service.placement, [*map(home_constraint, service.pinned_volumes)]
    if service.pinned_folders:
        pins.append(folders_constraint(f"{stack}_{service.name}"))
    return _omit_empty(
        PlacementSpec(
            Constraints=[*placement.constraints, *pins],
            Preferences=[
                {"Spread": {"SpreadDescriptor": descriptor}} for descriptor in placement.spread
            ],
            MaxReplicas=placement.max_replicas_per_node,
        )
    )


def _resources(service: Service) -> ResourcesSpec:
    given = service.resources
    generic = [resource.partition("=") for resource in given.reserve_generic]
    return _omit_empty(
        ResourcesSpec(
            Limits=_omit_empty(
                ResourceAmounts(
                    NanoCPUs=given.limit_nano_cpus or 0,
                    MemoryBytes=given.limit_memory or 0,
                    Pids=given.limit_pids,
                )
            ),
            Reservations=_omit_empty(
                ResourceAmounts(
                    NanoCPUs=given.reserve_nano_cpus or 0,
                    MemoryBytes=given.reserve_memory or 0,
                    GenericResources=[
                        {"DiscreteResourceSpec": {"Kind": kind, "Value": int(number)}}
                        for kind, _, number in generic
                    ],
                )
            ),
        )
    )


def _restart(policy: RestartPolicy) -> RestartSpec:
    if policy == RestartPolicy():
        return {}
    optional = RestartSpec(MaxAttempts=policy.max_attempts, Window=policy.window)
    return {"Condition": policy.condition, "Delay": policy.delay, **_omit_empty(optional)}


def _with_default_delay(service: Service) -> UpdatePolicy:
    """Returns the update policy, with a default delay for a service with two replicas.

    Without a delay, Swarm often stops the second task just as the updated first one fails. Then no
    task serves requests until the rollback completes.
    """
    policy = service.update
    one_by_one = service.mode == "replicated" and policy.parallelism == 1
    if service.replicas != 2 or not one_by_one or policy.delay or policy.no_delay:
        return policy
    return replace(policy, delay=PAUSE)


def _policy(policy: UpdatePolicy) -> UpdateSpec:
    if policy == UpdatePolicy():
        return {}
    optional = UpdateSpec(
        Delay=policy.delay, Monitor=policy.monitor, MaxFailureRatio=policy.max_failure_ratio
    )
    return {
        "Parallelism": policy.parallelism,
        "FailureAction": policy.failure_action or "pause",
        "Order": policy.order,
        **_omit_empty(optional),
    }
