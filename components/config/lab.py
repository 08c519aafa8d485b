"""The validated configuration of a lab, with all defaults filled in."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path

from pydantic import SecretStr

from components.base.redaction import SECRET, replace_words
from components.compose.model import Resources
from components.project.hints import DEFAULT_STACK

from . import model
from .model import Availability, Battery, Cleanup, Role, Routing, WrittenEngine, WrittenSwarm
from .names import Names


@dataclass(frozen=True, kw_only=True)
class PhoneConfig:
    """One phone's settings. ``address`` is the IPv4 address that the other phones use.

    This computer connects to ``ssh_host`` and ``ssh_port``. ``host_key`` is ``ssh-ed25519 AAAA…``
    without a comment, or ``None`` to accept the key seen at the first connection. ``user``,
    ``password`` and ``wifi`` default to the lab-wide settings.
    """

    name: str
    address: str
    role: Role
    ssh_host: str
    ssh_port: int
    host_key: str | None
    labels: Mapping[str, str]
    availability: Availability
    user: str
    password: SecretStr | None = None
    wifi: WifiConfig | None = None
    graphical_interface: bool = True


@dataclass(frozen=True, kw_only=True)
class SshConfig:
    """The SSH login. ``private_key_file`` is an absolute path, and may not exist."""

    user: str
    private_key_file: Path
    allow_passwords: str = "cable"
    admins: Mapping[str, str] = frozendict()


@dataclass(frozen=True, kw_only=True)
class StaticConfig:
    """The static IPv4 settings that all phones share. ``dns`` is never empty."""

    gateway: str
    prefix: int
    dns: tuple[str, ...]


@dataclass(frozen=True, kw_only=True)
class WifiConfig:
    """The wifi network that every phone joins. ``forget`` lists SSIDs that phones must not rejoin.

    With ``static``, each phone uses its configured ``address``. Otherwise, DHCP gives it one.
    """

    ssid: str
    password: SecretStr
    forget: tuple[str, ...]
    static: StaticConfig | None


@dataclass(frozen=True, kw_only=True)
class StackConfig:
    """One stack's settings. Later ``files`` override earlier ones, and there is at least one.

    Paths in the files are relative to the first file's folder. If ``compose`` is true, the files
    are interpreted as by ``docker compose``. ``plain_variables`` names the variables that are not
    Pulumi secrets, so plans and messages may show their values.

    ``secrets`` belong to this stack only. ``lab_secrets`` names the lab-wide secrets that it may
    use; ``None`` means all. ``sandbox`` denies access to everything outside the stack that
    ``allow`` does not list. The command `update` keeps the image versions of services in ``hold``.
    """

    name: str
    files: tuple[Path, ...]
    variables: Mapping[str, str]
    plain_variables: frozenset[str] = frozenset()
    compose: bool = False
    secrets: Mapping[str, SecretStr] = frozendict()
    lab_secrets: tuple[str, ...] | None = None
    sandbox: bool = False
    allow: tuple[str, ...] = ()
    failover: bool = False
    failover_mb: int = 0
    limits: Resources | None = None
    hold: tuple[str, ...] = ()
    auto_update: bool = False
    builds_from: str | None = None
    imports: tuple[str, ...] = ()
    local_files: tuple[Path, ...] = ()
    stopped: bool = False


@dataclass(frozen=True, kw_only=True)
class RegistryConfig:
    """The lab's image registry. It runs on ``phone``, and uses ``port`` and the next two ports."""

    phone: str
    port: int
    cache_mb: int


@dataclass(frozen=True, kw_only=True)
class BackupConfig:
    """Scheduled volume backups. ``every`` is the interval in seconds.

    Backups go to all ``phones`` and external ``addresses``, or to two phones if both are
    empty; a single phone then uses its own disk. Each destination retains at least the newest
    ``keep`` backups of a volume. Without a ``password``, `up` generates one. If the lab has no such
    setting, this ``is_default``, and applies only once the lab has a volume.
    """

    every: int
    keep: int
    phones: tuple[str, ...]
    addresses: tuple[str, ...]
    password: SecretStr | None
    previous_passwords: tuple[SecretStr, ...] = ()
    is_default: bool = False


@dataclass(frozen=True, kw_only=True)
class RegistryLogin:
    """The credentials for an image registry. ``password`` may be an access token."""

    username: str
    password: SecretStr


@dataclass(frozen=True, kw_only=True)
class LabConfig:
    """One lab's settings. ``name`` is the Pulumi stack's name. ``phones`` is in natural sort order.

    ``password`` is for the first login to the phones. Browsers reach published ports at
    ``entry_address``. ``floating_address`` is a virtual IP that moves between managers. ``logins``
    has each image registry's credentials; ``docker.io`` is Docker Hub. ``lock`` is the path of the
    file that pins image versions, which may not exist yet, or ``None`` if the lab uses none.
    ``names`` has the applications' hostnames, if any. ``warnings`` are messages for the user.
    """

    phones: Mapping[str, PhoneConfig]
    ssh: SshConfig
    password: SecretStr | None
    wifi: WifiConfig | None
    stacks: Mapping[str, StackConfig]
    lock: Path | None
    secrets: Mapping[str, SecretStr]
    routing: Routing
    entry_address: str
    floating_address: str | None
    engine: WrittenEngine
    battery: Battery
    registry: RegistryConfig | None
    logins: Mapping[str, RegistryLogin]
    backup: BackupConfig | None
    swarm: WrittenSwarm
    token_epoch: int
    cleanup: frozenset[Cleanup]
    warnings: tuple[str, ...]
    names: Names | None = None
    acme: model.WrittenAcme | None = None
    dns_token: SecretStr | None = None
    name: str = DEFAULT_STACK
    timezone: str | None = None
    declines_backup: bool = False
    """Whether the lab has ``backup: false``. For commands, ``backup`` is also None as long as `up`
    has not begun the default backups."""
    program_stacks: Mapping[str, StackConfig] = frozendict()
    """The stacks that the program declares in code. Commands read them from Pulumi's state."""
    hidden_texts: frozenset[str] = field(default=frozenset(), repr=False, compare=False)
    """The encrypted values of settings that usually are no secrets."""

    def masked(self, message: str) -> str:
        """Returns a message about the lab without the encrypted values of its settings."""
        return replace_words(message, dict.fromkeys(self.hidden_texts, SECRET))

    @property
    def all_stacks(self) -> dict[str, StackConfig]:
        return {**self.program_stacks, **self.stacks}

    @property
    def secret_values(self) -> frozenset[str]:
        """The plaintext values of all secrets of the lab and its stacks. Never print them."""
        owners = (self, *self.stacks.values())
        return frozenset(
            secret.get_secret_value() for owner in owners for secret in owner.secrets.values()
        )

    @property
    def stores(self) -> dict[str, int]:
        """Maps each stack that sets ``failover`` to the size of its btrfs disk image in MB."""
        return {name: stack.failover_mb for name, stack in self.stacks.items() if stack.failover}

    @property
    def managers(self) -> tuple[PhoneConfig, ...]:
        """The Swarm managers; there is at least one."""
        return tuple(phone for phone in self.phones.values() if phone.role == "manager")

    @property
    def address_holders(self) -> tuple[PhoneConfig, ...]:
        """The managers that may hold the lab's virtual IP address, in order of preference."""
        if self.floating_address is None:
            return ()
        return tuple(phone for phone in self.managers if phone.availability != "drain")

    @property
    def proxy_address(self) -> str:
        """The IP address to which the lab's hostnames resolve. It is the floating address, or else
        a manager's address: ``entry_address`` if that belongs to a manager that is not drained."""
        addresses = [phone.address for phone in self.managers if phone.availability != "drain"]
        usual = next(iter(addresses), self.managers[0].address)
        return self.floating_address or (
            self.entry_address if self.entry_address in addresses else usual
        )

    @property
    def registry_phone(self) -> str:
        return self.registry.phone if self.registry else ""
