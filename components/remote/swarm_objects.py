"""The types of services, tasks and nodes in Docker's API, with the fields that cloudlet uses.

Docker omits most empty fields, so a field is required only if every response has it. Durations are
in nanoseconds. https://docs.docker.com/reference/api/engine/ describes each field.
"""

# ruff: noqa: D101  (the reference above describes the classes)

from typing import NotRequired, Required, TypedDict


class ObjectVersion(TypedDict):
    Index: int


class DriverSpec(TypedDict, total=False):
    Name: str
    Options: dict[str, str]


class BindOptions(TypedDict, total=False):
    Propagation: str


class VolumeOptions(TypedDict, total=False):
    NoCopy: bool
    Labels: dict[str, str]
    DriverConfig: DriverSpec
    Subpath: str


class TmpfsOptions(TypedDict, total=False):
    SizeBytes: int
    Mode: int


class MountSpec(TypedDict, total=False):
    Type: Required[str]
    Target: Required[str]
    Source: str
    ReadOnly: bool
    BindOptions: BindOptions
    VolumeOptions: VolumeOptions
    TmpfsOptions: TmpfsOptions


class HealthSpec(TypedDict, total=False):
    Test: list[str]
    Interval: int
    Timeout: int
    StartPeriod: int
    StartInterval: int
    Retries: int


class DnsSpec(TypedDict, total=False):
    Nameservers: list[str]
    Search: list[str]
    Options: list[str]


class UlimitSpec(TypedDict):
    Name: str
    Soft: int
    Hard: int


class FileTarget(TypedDict):
    Name: str
    UID: str
    GID: str
    Mode: int


class SecretReference(TypedDict):
    SecretID: str
    SecretName: str
    File: FileTarget


class ConfigReference(TypedDict):
    ConfigID: str
    ConfigName: str
    File: FileTarget


class PrivilegesSpec(TypedDict, total=False):
    NoNewPrivileges: bool


class ContainerSpec(TypedDict, total=False):
    Image: Required[str]
    Labels: dict[str, str]
    Command: list[str]
    Args: list[str]
    Hostname: str
    Env: list[str]
    Dir: str
    User: str
    Groups: list[str]
    Init: bool
    StopSignal: str
    StopGracePeriod: int
    TTY: bool
    OpenStdin: bool
    ReadOnly: bool
    Hosts: list[str]
    DNSConfig: DnsSpec
    Healthcheck: HealthSpec
    Mounts: list[MountSpec]
    Secrets: list[SecretReference]
    Configs: list[ConfigReference]
    Isolation: str
    Sysctls: dict[str, str]
    CapabilityAdd: list[str]
    CapabilityDrop: list[str]
    Ulimits: list[UlimitSpec]
    OomScoreAdj: int
    Privileges: PrivilegesSpec


class DiscreteResource(TypedDict):
    Kind: str
    Value: int


class GenericResource(TypedDict):
    DiscreteResourceSpec: DiscreteResource


class ResourceAmounts(TypedDict, total=False):
    NanoCPUs: int
    MemoryBytes: int
    Pids: int
    GenericResources: list[GenericResource]


class ResourcesSpec(TypedDict, total=False):
    Limits: ResourceAmounts
    Reservations: ResourceAmounts


class RestartSpec(TypedDict, total=False):
    Condition: str
    Delay: int
    MaxAttempts: int
    Window: int


class PlatformSpec(TypedDict, total=False):
    OS: str
    Architecture: str


class SpreadSpec(TypedDict):
    SpreadDescriptor: str


class PlacementPreference(TypedDict):
    Spread: SpreadSpec


class PlacementSpec(TypedDict, total=False):
    Constraints: list[str]
    Preferences: list[PlacementPreference]
    MaxReplicas: int
    Platforms: list[PlatformSpec]


class AttachmentSpec(TypedDict, total=False):
    Target: Required[str]
    Aliases: list[str]
    DriverOpts: dict[str, str]


class TaskSpec(TypedDict, total=False):
    # Use `get` for what cloudlet did not create: this is missing in the task of a plugin, or of a
    # plain container on an attachable network.
    ContainerSpec: Required[ContainerSpec]
    Resources: ResourcesSpec
    RestartPolicy: RestartSpec
    Placement: PlacementSpec
    Networks: list[AttachmentSpec]
    LogDriver: DriverSpec
    ForceUpdate: int


class ReplicatedMode(TypedDict, total=False):
    Replicas: int


class ReplicatedJobMode(TypedDict, total=False):
    MaxConcurrent: int
    TotalCompletions: int


class ModeSpec(TypedDict, total=False):
    """Has exactly one of its keys."""

    Replicated: ReplicatedMode
    Global: dict[str, object]
    ReplicatedJob: ReplicatedJobMode
    GlobalJob: dict[str, object]


class UpdateSpec(TypedDict, total=False):
    Parallelism: int
    Delay: int
    FailureAction: str
    Monitor: int
    MaxFailureRatio: float
    Order: str


class PortSpec(TypedDict):
    Protocol: str
    TargetPort: int
    PublishMode: str
    PublishedPort: NotRequired[int]


class EndpointSpec(TypedDict, total=False):
    Mode: str
    Ports: list[PortSpec]


class ServiceSpec(TypedDict, total=False):
    Name: Required[str]
    Mode: Required[ModeSpec]
    TaskTemplate: Required[TaskSpec]
    Labels: Required[dict[str, str]]
    UpdateConfig: UpdateSpec
    RollbackConfig: UpdateSpec
    EndpointSpec: EndpointSpec


class UpdateStatus(TypedDict, total=False):
    State: str
    Message: str
    StartedAt: str
    CompletedAt: str


class JobStatus(TypedDict, total=False):
    JobIteration: ObjectVersion
    LastExecution: str


class TaskCounts(TypedDict, total=False):
    RunningTasks: int
    DesiredTasks: int
    CompletedTasks: int


class ServiceObject(TypedDict):
    """An item of ``GET /services``."""

    ID: str
    Version: ObjectVersion
    CreatedAt: str
    UpdatedAt: str
    Spec: ServiceSpec
    PreviousSpec: NotRequired[ServiceSpec]
    Endpoint: NotRequired[EndpointSpec]
    UpdateStatus: NotRequired[UpdateStatus]
    JobStatus: NotRequired[JobStatus]
    ServiceStatus: NotRequired[TaskCounts]  # only with the query `status=true`


class ContainerStatus(TypedDict, total=False):
    ContainerID: str
    PID: int
    ExitCode: int


class TaskStatus(TypedDict, total=False):
    State: Required[str]
    Timestamp: Required[str]
    Message: str
    Err: str
    ContainerStatus: ContainerStatus


class NetworkSummary(TypedDict):
    Name: str
    Ingress: NotRequired[bool]


class AttachedNetwork(TypedDict):
    ID: str
    Spec: NetworkSummary


class TaskAttachment(TypedDict):
    Network: AttachedNetwork
    Addresses: NotRequired[list[str]]


class TaskObject(TypedDict):
    """An item of ``GET /tasks``."""

    ID: str
    Version: ObjectVersion
    CreatedAt: str
    UpdatedAt: str
    Spec: TaskSpec
    Status: TaskStatus
    DesiredState: str
    ServiceID: NotRequired[str]
    Slot: NotRequired[int]
    NodeID: NotRequired[str]
    JobIteration: NotRequired[ObjectVersion]
    NetworksAttachments: NotRequired[list[TaskAttachment]]


class NodeSpec(TypedDict):
    Role: str
    Availability: str
    Labels: dict[str, str]


class EngineDescription(TypedDict, total=False):
    EngineVersion: str
    Labels: dict[str, str]


class NodeDescription(TypedDict, total=False):
    Hostname: str
    Platform: PlatformSpec
    Resources: ResourceAmounts
    Engine: EngineDescription
    TLSInfo: dict[str, str]


class NodeStatus(TypedDict, total=False):
    State: Required[str]
    Message: str
    Addr: str


class ManagerStatus(TypedDict, total=False):
    Leader: bool
    Reachability: str
    Addr: str


class NodeObject(TypedDict):
    """An item of ``GET /nodes``."""

    ID: str
    Version: ObjectVersion
    CreatedAt: str
    UpdatedAt: str
    Spec: NodeSpec
    Description: NodeDescription
    Status: NodeStatus
    ManagerStatus: NotRequired[ManagerStatus]
