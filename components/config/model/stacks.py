"""The settings of Swarm stacks, and of the scheduled backups of their volumes."""

from typing import Annotated, Literal

from pydantic import BeforeValidator, ConfigDict, Field

from components.config import fields

from .base import Written


class WrittenLimits(Written):
    """A stack's ``limits``: default resource limits for services that set none."""

    memory: fields.MemoryLimit | None = Field(
        default=None, description="the most memory of one task, for example 512m"
    )
    cpus: fields.Cpus | None = Field(
        default=None, description="the most processor cores that one task uses, for example 0.5"
    )
    pids: Annotated[int, Field(ge=1, le=4_194_304)] | None = Field(
        default=None, description="the most processes and threads of one task, for example 500"
    )


class WrittenStack(Written):
    """One entry of the setting ``stacks``; it has one of ``file``, ``files`` and ``compose``."""

    model_config = ConfigDict(
        json_schema_extra={
            "oneOf": [{"required": ["file"]}, {"required": ["files"]}, {"required": ["compose"]}]
        }
    )

    file: fields.StackFile | None = Field(
        default=None,
        description="the compose file; the path starts at the folder of Pulumi.yaml, for example "
        "stacks/portainer.yml",
    )
    files: Annotated[list[fields.StackFile], Field(min_length=1)] | None = Field(
        default=None,
        description=(
            "several compose files instead of file. Later files override earlier ones, as with "
            "docker stack deploy -c one.yml -c two.yml"
        ),
    )
    compose: fields.ComposePaths | None = Field(
        default=None,
        description="an application for docker compose instead of file: its folder, its compose "
        "file or a list of files, for example apps/notes",
    )
    variables: dict[fields.Variable, fields.VariableValue] = Field(
        default_factory=dict[str, str], description="values of ${NAME} in the compose file"
    )
    lab_secrets: fields.SecretNames | None = Field(
        default=None,
        description="the names under secrets that the stack sees, or false for none. If this "
        "setting is missing, the stack sees all of them, unless it has stackSecrets or sandbox",
    )
    sandbox: bool = Field(
        default=False,
        description="whether the stack is limited to its own folder, volumes, networks and "
        "secrets, because a stranger wrote it",
    )
    allow: list[str] = Field(
        default_factory=list[str],
        description="what a stack with sandbox may have of its phone, as in "
        "[/var/run/docker.sock, NET_ADMIN]",
    )
    limits: WrittenLimits | None = Field(
        default=None,
        description="limits for the stack's services that have none, as in {memory: 512m}",
    )
    hold: list[str] = Field(
        default_factory=list[str],
        description="the services that the command `update` leaves at their version, as in [db]",
    )
    auto_update: bool = Field(
        default=False,
        description="whether `update --unattended` installs the stack's new releases",
    )
    builds_from: str | None = Field(
        default=None,
        description="the stack whose builds of the same files this one runs, instead of building "
        "them, for example staging",
    )
    imports: list[str] = Field(
        default_factory=list[str],
        description="the data folders without which the stack does not start, as in [./data]",
    )
    local_files: list[str] = Field(
        default_factory=list[str],
        description="the files outside git that a computer needs to deploy the stack, as in "
        "[apps/notes/.env]",
    )
    stopped: bool = Field(
        default=False, description="whether the stack runs no task. Its data and secrets stay"
    )
    failover: bool = Field(
        default=False,
        description="whether a second phone keeps a standby of the stack's volumes",
    )
    failover_size: fields.StoreSize = Field(
        default="2g",
        description="the disk that a stack with failover reserves on each of the two phones: at "
        "least twice its data. It can only grow",
    )


class WrittenBackup(Written):
    """The setting ``backup``: scheduled volume backups. ``backupPassword`` has their password."""

    every: fields.CopyPeriod = Field(
        default="6h", description="how often each phone backs up the volumes that it uses"
    )
    keep: Annotated[int, Field(ge=1, le=1000)] = Field(
        default=14,
        description=(
            "how many of a volume's newest backups each destination keeps, plus a few older ones"
        ),
    )
    to: list[fields.CopyPlace] = Field(
        default_factory=list[str],
        description=(
            "the destinations, which each get every backup: phones, and addresses such as "
            "s3:https://s3.example.org/bucket and sftp://user@host/folder. If you write nothing, "
            "cloudlet chooses two phones, and a single phone uses its own disk"
        ),
    )


class NoBackup(WrittenBackup):
    """Stands for ``backup: false``."""


def _backup(value: object) -> object:
    return NoBackup() if value is False else value


BackupSetting = Annotated[
    WrittenBackup, BeforeValidator(_backup, json_schema_input_type=WrittenBackup | Literal[False])
]
