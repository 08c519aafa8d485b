"""The settings of a lab's file: one class for each map in the YAML.

Users see every description: in the editor (JSON Schema), and in messages about missing keys.
"""

from __future__ import annotations

from typing import Annotated, Literal, cast

from pydantic import BaseModel, BeforeValidator, ConfigDict, Field, WithJsonSchema
from pydantic.alias_generators import to_camel

from . import addresses, fields
from .admins import AdminName, PublicKey
from .names import Domain, Name, UrlPath, WrittenTarget, with_service

Role = Literal["manager", "worker"]
Availability = Literal["active", "pause", "drain"]
Routing = Literal["mesh", "host"]
Cleanup = Literal["images", "volumes"]


class _Written(BaseModel):
    model_config = ConfigDict(
        strict=True,
        frozen=True,
        extra="forbid",
        alias_generator=to_camel,
        # No error may contain a secret, whoever prints it.
        hide_input_in_errors=True,
        # Only `Configuration` validates, so the other classes need no validator of their own.
        defer_build=True,
    )


class PhoneSsh(_Written):
    """How this computer logs in to one phone."""

    host: addresses.Host | None = Field(
        default=None, description="the host, if it is not the phone's address, such as 127.0.0.1"
    )
    port: addresses.PortNumber = Field(default=22, description="the port")
    user: fields.User | None = Field(
        default=None, description="the user, if it is not the one under cloudlet:ssh"
    )


class WrittenPhoneWifi(_Written):
    """One phone's ``wifi``. ``false`` becomes an empty ``ssid``."""

    ssid: fields.Ssid = Field(description="the name of the wifi network that this phone joins")


def _phone_wifi(value: object) -> object:
    if value is False:
        return WrittenPhoneWifi.model_construct(ssid="")
    if not isinstance(value, dict):
        raise ValueError("must be false for a cable, or a map; write one like {ssid: lab}")
    return cast("object", value)


PhoneWifi = Annotated[
    WrittenPhoneWifi,
    BeforeValidator(_phone_wifi),
    WithJsonSchema(
        {
            "type": ["object", "boolean"],
            "not": {"const": True},
            "properties": {"ssid": {"type": "string"}},
            "required": ["ssid"],
            "additionalProperties": False,
        }
    ),
]


class WrittenPhone(_Written):
    """One entry of ``phones``."""

    address: addresses.PhoneAddress = Field(
        description="the phone's IPv4 address on the lab's network, for example 192.168.8.12"
    )
    role: Role = Field(
        default="worker",
        description=(
            "manager or worker. Managers decide which phone runs which task; both kinds run tasks"
        ),
    )
    host_key: fields.HostKey | None = Field(
        default=None,
        description=(
            "the phone's SSH host key, ssh-ed25519 AAAA…. If this setting is missing, cloudlet "
            "records the key at first contact"
        ),
    )
    labels: dict[fields.Label, fields.LabelValue] = Field(
        default_factory=dict[str, str],
        description=(
            "labels of the phone. A compose file can ask for them with the constraint "
            "node.labels.NAME == VALUE"
        ),
    )
    availability: Availability = Field(
        default="active",
        description=(
            "active: the phone runs tasks. pause: the phone keeps its tasks and gets no new ones. "
            "drain: all tasks move to other phones"
        ),
    )
    ssh: PhoneSsh | None = Field(
        default=None,
        description=(
            "how SSH logs in to this phone, as in {user: pi}. If this setting is missing, SSH "
            "uses the phone's address, port 22 and the lab's user"
        ),
    )
    wifi: PhoneWifi | None = Field(
        default=None,
        description="false for a machine on a cable, or {ssid: NAME} for a different network with "
        "the same password. If this setting is missing, the phone joins the lab's wifi",
    )


class WrittenSsh(_Written):
    """``ssh``: the login. A phone may have its own user."""

    user: fields.User = Field(description="the user on the phones, for example cloudlet")
    private_key_file: fields.KeyFile = Field(
        description="the path of the private key, for example ~/.ssh/id_ed25519"
    )
    allow_passwords: Literal["cable", "anywhere"] | None = Field(
        default=None,
        description="where the phones' password logs in: cable (over the USB cable only) or "
        "anywhere. If this setting is missing, it logs in anywhere, and cloudlet warns",
    )
    admins: dict[AdminName, PublicKey] = Field(
        default_factory=dict[str, str],
        description="the public keys that log in, by name, as in {ada: ssh-ed25519 AAAA…}; yours "
        "must be among them. If this setting is missing, cloudlet installs your key only",
    )


class WrittenStatic(_Written):
    """``wifi.static``: the part of a fixed IPv4 configuration that is the same for all phones."""

    gateway: addresses.Address = Field(
        description="the router's IPv4 address, for example 192.168.8.1"
    )
    prefix: Annotated[int, Field(ge=8, le=30)] = Field(
        default=24, description="the prefix length of the lab's network"
    )
    dns: list[addresses.Address] = Field(
        default_factory=list[str],
        description=(
            "the IPv4 addresses of the name servers. If this setting is missing, the gateway is "
            "the name server"
        ),
    )


class WrittenWifi(_Written):
    """``wifi``. The password has its own key, so that Pulumi can encrypt it alone."""

    ssid: fields.Ssid = Field(description="the name of the wifi network that the phones join")
    forget: list[fields.Ssid] = Field(
        default_factory=list[str], description="networks that the phones must not join again"
    )
    static: WrittenStatic | None = Field(
        default=None,
        description=(
            "gives each phone the fixed address from the lab's file, as in "
            "{gateway: 192.168.8.1}. If this setting is missing, the router chooses the phones' "
            "addresses (DHCP)"
        ),
    )


class WrittenLimits(_Written):
    """A stack's ``limits``: for each task of a service that does not set this limit itself."""

    memory: fields.MemoryLimit | None = Field(
        default=None, description="the most memory of one task, for example 512m"
    )
    cpus: fields.Cpus | None = Field(
        default=None, description="the most processor cores that one task uses, for example 0.5"
    )
    pids: Annotated[int, Field(ge=1, le=4_194_304)] | None = Field(
        default=None, description="the most processes and threads of one task, for example 500"
    )


class WrittenStack(_Written):
    """One entry of ``stacks``, with one of ``file``, ``files`` and ``compose``."""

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
    failover: bool = Field(
        default=False,
        description="whether a second phone keeps a standby of the stack's volumes",
    )
    failover_size: fields.StoreSize = Field(
        default="2g",
        description="the disk that a stack with failover reserves on each of the two phones: at "
        "least twice its data. It can only grow",
    )


class WrittenName(_Written):
    """One entry of ``names``, in its long form."""

    service: WrittenTarget = Field(
        description="the service and its container's port, as in wiki_web:80, or "
        "https://wiki_web:443 if the service speaks only HTTPS"
    )
    paths: dict[UrlPath, WrittenTarget] = Field(
        default_factory=dict[str, str],
        description="paths that lead to different services, as in {/api: wiki_api:3000}",
    )
    public: bool = Field(
        default=False, description="whether a tunnel lets everybody on the internet open the name"
    )
    force: bool = Field(
        default=False,
        description="whether the name may be public although its stack controls Docker, or has a "
        "password that is not a secret",
    )


NameEntry = Annotated[
    WrittenName, BeforeValidator(with_service, json_schema_input_type=WrittenTarget | WrittenName)
]


class WrittenEngine(_Written):
    """Settings of Docker on every phone. ``registry_mirror`` is a URL without a path. Sizes are in
    Docker's spelling."""

    registry_mirror: fields.Mirror | None = Field(
        default=None, description="a mirror of Docker Hub, for example http://192.168.8.2:5000"
    )
    log_max_size: fields.LogSize = Field(
        default="5m", description="the largest size of a container's log file, for example 5m"
    )
    log_max_files: Annotated[int, Field(ge=1, le=100)] = Field(
        default=2, description="how many log files a container keeps"
    )
    exchange_names: bool = Field(
        default=True,
        description="whether phones exchange the names of services again as soon as one of "
        "them is back on the wifi; with false, Docker may need a minute, and after a power cut "
        "names may stay lost",
    )
    watchdog: bool | None = Field(
        default=None,
        description="whether a phone restarts its Docker if its tasks do not reach what others do, "
        "or if Docker hangs, lacks its firewall rules or does not return to the swarm by "
        "itself; and whether it retries a broken wifi, keeps the mesh's connections open, and "
        "reserves memory and disk for SSH and Docker; by default, the value of exchangeNames",
    )


class Battery(_Written):
    """How the phones charge, and when a phone gives its services to others."""

    ceiling: Annotated[int, Field(ge=50, le=100)] = Field(
        default=100,
        description="the percentage at which phones stop charging, if their kernel can do that; "
        "with 80, batteries on the charger age more slowly",
    )
    untried_switches: bool = Field(
        default=False,
        description="whether the ceiling may also use the charger's switch of a Nexus 5, or of a "
        "phone with a Snapdragon 845 or 670; nobody has tried these switches on a real phone",
    )
    drain_below: Annotated[int, Field(ge=0, le=30)] = Field(
        default=10,
        description="the percentage below which a phone's services move to other phones, until "
        "the phone has charged 20 % more; 0 switches this off",
    )
    drain_above: Annotated[int, Field(ge=40, le=100)] = Field(
        default=55,
        description="the temperature in °C above which a phone's services move to other phones, "
        "until the battery is 10 °C cooler; 100 switches this off",
    )


class WrittenRegistry(_Written):
    """``registry``: a registry on one of the phones, for built images and as a cache of Docker
    Hub."""

    phone: fields.PhoneName = Field(
        description="the phone that runs the registry, for example phone-1"
    )
    port: addresses.RegistryPort = Field(
        default=5080,
        description="the first port of the registry. The registry also uses the next two ports",
    )
    cache_size: fields.CacheSize = Field(
        default="4g",
        description="the largest size of the registry's cache, for example 4g",
    )


class WrittenBackup(_Written):
    """``backup``: copies of volumes, made by the phones; the password is a key of its own."""

    every: fields.CopyPeriod = Field(
        default="6h", description="how often each phone copies the volumes that it uses"
    )
    keep: Annotated[int, Field(ge=1, le=1000)] = Field(
        default=14,
        description=(
            "how many of a volume's newest copies stay in each place. A few older ones stay, too"
        ),
    )
    to: list[fields.CopyPlace] = Field(
        default_factory=list[str],
        description=(
            "where cloudlet saves the copies: on phones of the lab, or at addresses such as "
            "s3:https://s3.example.org/bucket and sftp://user@host/folder. If you write nothing, "
            "cloudlet chooses two phones"
        ),
    )


class WrittenAcme(_Written):
    """``acme``: a certificate that the phones renew; the token is a key of its own."""

    provider: fields.DnsProvider = Field(description="lego's code of the DNS provider, as in desec")
    token_variable: fields.Variable | None = Field(
        default=None, description="lego's variable for the token, if it is not PROVIDER_TOKEN"
    )
    server: fields.HttpsUrl = Field(
        default="https://acme-v02.api.letsencrypt.org/directory",
        description="the ACME directory of the authority",
    )
    environment: dict[fields.Variable, fields.Line] = Field(
        default_factory=dict[str, str], description="more variables for lego; none is secret"
    )


class WrittenLogin(_Written):
    """One entry of ``logins``."""

    username: fields.LoginName = Field(description="the user's name at the registry")
    password: fields.Secret = Field(
        description="the user's password or access token at the registry (secret)"
    )


class WrittenSwarm(_Written):
    """Settings of the swarm. Durations are in Docker's spelling: ``8760h``, ``20s``."""

    address_pool: addresses.Network = Field(
        default="10.20.0.0/16", description="the range of addresses for overlay networks"
    )
    address_pool_mask: Annotated[int, Field(ge=8, le=29)] = Field(
        default=24,
        description=(
            "the prefix length of each overlay network. With 24, a network has 254 addresses"
        ),
    )
    certificate_expiry: fields.Expiry = Field(
        default="8760h", description="how long a node's certificate is valid, at least 1h"
    )
    heartbeat: fields.Heartbeat = Field(
        default="5s",
        description="how often each phone sends a heartbeat. After three missing heartbeats, "
        "Swarm starts the phone's tasks on other phones. With bad wifi, write a longer time",
    )
    data_path_port: addresses.DataPathPort = Field(
        default=4789,
        description="the UDP port for the traffic between containers on different phones",
    )


class Configuration(_Written):
    """Every key of a lab's configuration."""

    phones: dict[fields.PhoneName, WrittenPhone] = Field(description="the phones, by name")
    ssh: WrittenSsh = Field(
        description="how cloudlet logs in to the phones, as in {user: cloudlet, privateKeyFile: "
        "~/.ssh/id_ed25519}"
    )
    password: fields.Secret | None = Field(
        default=None,
        description=("the phones' password (secret), for first contact"),
    )
    phone_passwords: dict[fields.PhoneName, fields.Secret] = Field(
        default_factory=dict[str, fields.Secret],
        description="the passwords (secret) of those phones that have a different one, by phone",
    )
    wifi: WrittenWifi | None = Field(default=None, description="the wifi that the phones join")
    wifi_password: fields.WifiPassword | None = Field(
        default=None, description="the wifi's password (secret)"
    )
    stacks: dict[fields.StackName, WrittenStack] = Field(
        default_factory=dict[str, WrittenStack], description="the applications, by name"
    )
    lock: fields.LockFile | None = Field(
        default=None,
        description=(
            "the lock file, in which the command `lock` records the exact version of each image, "
            "for example stacks/lab.lock.yml"
        ),
    )
    secrets: dict[fields.Variable, fields.Secret] = Field(
        default_factory=dict[str, fields.Secret],
        description="secret values. A compose file uses them as ${NAME}, or in its section secrets",
    )
    stack_secrets: dict[fields.StackName, dict[fields.Variable, fields.Secret]] = Field(
        default_factory=dict[str, dict[str, fields.Secret]],
        description="secret values that only one stack sees, by stack. They stay when you remove "
        "the stack, as its volumes do",
    )
    previous_secrets: dict[fields.PreviousName, fields.Secret] = Field(
        default_factory=dict[str, fields.Secret],
        description="the values that the command `secret` has replaced (secret), as in "
        "notes.PASSWORD.1 for the first one. No stack sees them, and you may remove them",
    )
    catalogue: fields.Catalogue | None = Field(
        default=None,
        description="where the commands `add` and `search` find templates: a folder, or the path "
        "or address of a .tar.gz file. If this setting is missing, they use Dokploy's templates",
    )
    timezone: fields.Timezone | None = Field(
        default=None,
        description="the time zone of all services that do not set TZ themselves, for example "
        "Europe/Berlin. If this setting is missing, most services use UTC",
    )
    routing: Routing = Field(
        default="mesh",
        description=(
            "how browsers reach a service. With mesh, its port is open on every phone. With host, "
            "the port is open only on phones that run the service; use host if a phone's kernel "
            "has no ip_vs"
        ),
    )
    entry_address: addresses.Address | None = Field(
        default=None,
        description=(
            "the IPv4 address that browsers use for the services. If this setting is missing, "
            "browsers use the first manager's address"
        ),
    )
    floating_address: addresses.PhoneAddress | None = Field(
        default=None,
        description=(
            "an IPv4 address of the phones' network that no machine has. One manager gets it, and "
            "if this manager fails, another one gets it within seconds. Browsers use it for the "
            "services, if entryAddress is missing"
        ),
    )
    names: dict[Name, NameEntry] = Field(
        default_factory=dict[str, WrittenName],
        description=(
            "names for applications, each with a service and its container's port. With "
            "{wiki: wiki_web:80}, the lab school serves this port at https://wiki-school.local"
        ),
    )
    proxy_network: Literal["perStack", "shared"] | None = Field(
        default=None,
        description="perStack keeps stacks with names apart. With shared, their named services "
        "reach all ports of each other. The default is shared, unless a name is public",
    )
    domain: Domain | None = Field(
        default=None,
        description=(
            "a domain for the names, for example school.internal, which gives "
            "wiki.school.internal. If this setting is missing, the names end with .local"
        ),
    )
    authority: fields.Secret | None = Field(
        default=None,
        description="the root certificate and key that sign the names (secret); `up` writes it",
    )
    certificate: fields.Secret | None = Field(
        default=None,
        description="your own certificate for the domain, with its chain and key as PEM (secret)",
    )
    acme: WrittenAcme | None = Field(
        default=None,
        description="gets a certificate for the domain from Let's Encrypt, as in {provider: desec}",
    )
    dns_token: fields.Secret | None = Field(
        default=None, description="the token of the DNS provider under acme (secret)"
    )
    engine: WrittenEngine = Field(
        default_factory=WrittenEngine, description="settings of Docker on every phone"
    )
    battery: Battery = Field(
        default_factory=Battery,
        description="how the phones charge, and when one is drained, as in {ceiling: 80}",
    )
    registry: WrittenRegistry | None = Field(
        default=None,
        description=(
            "a registry on one of the phones, as in {phone: phone-1}. With a registry, stacks may "
            "use build, and the lab downloads each image of Docker Hub only once"
        ),
    )
    logins: dict[fields.RegistryName, WrittenLogin] = Field(
        default_factory=dict[str, WrittenLogin],
        description=(
            "logins for private images, by registry, as in ghcr.io: "
            "{username: me, password: (secret)}. For Docker Hub, write docker.io"
        ),
    )
    backup: WrittenBackup | None = Field(
        default=None,
        description="lets the phones copy the volumes of stacks on schedule, as in {every: 6h}",
    )
    backup_password: fields.Secret | None = Field(
        default=None, description="the password that encrypts these copies (secret)"
    )
    swarm: WrittenSwarm = Field(
        default_factory=WrittenSwarm,
        description="settings of the swarm. Most of them cannot change while the lab exists",
    )
    token_epoch: Annotated[int, Field(ge=0)] = Field(
        default=0,
        description=(
            "a number. If you write a higher number, cloudlet makes new join tokens, and the old "
            "ones stop working"
        ),
    )
    cleanup: list[Cleanup] = Field(
        default_factory=list[Cleanup],
        description="what `make down` also removes from the phones",
    )


KEYS = tuple(field.alias or name for name, field in Configuration.model_fields.items())
# Pulumi passes these keys as plain text, and all others as JSON.
NUMBER_KEYS = frozenset({"tokenEpoch"})
TEXT_KEYS = frozenset(
    {
        "password",
        "wifiPassword",
        "backupPassword",
        "lock",
        "catalogue",
        "timezone",
        "routing",
        "proxyNetwork",
        "entryAddress",
        "floatingAddress",
        "domain",
        "authority",
        "certificate",
        "dnsToken",
    }
)
SECRET_KEYS = (
    *("password", "wifiPassword", "backupPassword", "secrets", "stackSecrets", "logins"),
    *("authority", "certificate", "dnsToken", "phonePasswords", "previousSecrets"),
)
