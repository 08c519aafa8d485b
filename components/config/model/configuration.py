"""The top-level settings of a lab's config file, ``Pulumi.<lab>.yaml``."""

from typing import Annotated, Literal

from pydantic import Field

from components.config import addresses, fields
from components.config.names import PROXY_IMAGE, Domain, LoginPassword, Name, ProxyImage

from .base import Written
from .images import WrittenLogin, WrittenRegistry
from .names import NameEntry, WrittenAcme, WrittenName
from .phones import (
    Battery,
    Cleanup,
    WrittenEngine,
    WrittenPhone,
    WrittenSsh,
    WrittenWifi,
)
from .stacks import BackupSetting, WrittenStack
from .swarm import Routing, WrittenSwarm


class Configuration(Written):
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
    removed_stacks: dict[fields.StackName, fields.Secret] = Field(
        default_factory=dict[str, fields.Secret],
        description="the settings and hostnames that the command `remove` has taken out (secret), "
        "by stack. The command `add` restores them, unless you remove the entry",
    )
    catalogue: fields.Catalogue | None = Field(
        default=None,
        description="where the commands `add` and `search` find templates: a folder, or the path "
        "or address of a .tar.gz file. If this setting is missing, they use the built-in "
        "templates and Dokploy's",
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
            "hostnames for applications, each with a service and its container's port. With "
            "{wiki: wiki_web:80}, the lab school serves this port at https://wiki-school.local"
        ),
    )
    name_passwords: dict[Name, LoginPassword] = Field(
        default_factory=dict[str, LoginPassword],
        description="the passwords (secret) of the hostnames with login, by name; `up` writes them",
    )
    proxy_network: Literal["perStack", "shared"] = Field(
        default="perStack",
        description="perStack keeps stacks with hostnames apart. With shared, all services with "
        "hostnames reach each other's ports, also past a login",
    )
    proxy_image: ProxyImage = Field(
        default=PROXY_IMAGE, description="the image of Caddy, the proxy for the hostnames"
    )
    domain: Domain | None = Field(
        default=None,
        description=(
            "a domain for the hostnames, for example school.internal, which gives "
            "wiki.school.internal. If this setting is missing, the hostnames end with .local"
        ),
    )
    authority: fields.Secret | None = Field(
        default=None,
        description="the root certificate and key for the hostnames (secret); `up` writes it",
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
        description="how the phones charge, and when one is drained, as in {ceiling: 70}",
    )
    registry: WrittenRegistry | None = Field(
        default=None,
        description=(
            "a registry on one of the phones, as in {phone: phone-1}. With a registry, stacks may "
            "use build, and the lab caches Docker Hub's images"
        ),
    )
    logins: dict[fields.RegistryName, WrittenLogin] = Field(
        default_factory=dict[str, WrittenLogin],
        description=(
            "logins for private images, by registry, as in ghcr.io: "
            "{username: me, password: (secret)}. For Docker Hub, write docker.io"
        ),
    )
    backup: BackupSetting | None = Field(
        default=None,
        description="how the phones back up the volumes of stacks, as in {every: 6h}. With false, "
        "they do not. If this setting is missing, backups begin when the lab has a volume",
    )
    backup_password: fields.Secret | None = Field(
        default=None,
        description="the password that opens all scheduled backups (secret). If this setting is "
        "missing, `up` generates one, and all destinations must be phones",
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
