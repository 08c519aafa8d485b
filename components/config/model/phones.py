"""The settings of phones: their addresses, login, wifi, Docker and battery."""

from typing import Annotated, Literal, cast

from pydantic import BeforeValidator, Field, WithJsonSchema

from components.base import ranges
from components.config import addresses, fields
from components.config.admins import AdminName, PublicKey

from .base import Written

Role = Literal["manager", "worker"]
Availability = Literal["active", "pause", "drain"]
Cleanup = Literal["images", "volumes"]


class PhoneSsh(Written):
    """How this computer logs in to one phone."""

    host: addresses.Host | None = Field(
        default=None, description="the host, if it is not the phone's address, such as 127.0.0.1"
    )
    port: addresses.PortNumber = Field(default=22, description="the port")
    user: fields.User | None = Field(
        default=None, description="the user, if it is not the one under cloudlet:ssh"
    )


class WrittenPhoneWifi(Written):
    """One phone's ``wifi`` setting. The value ``false`` becomes an empty ``ssid``."""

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


class WrittenPhone(Written):
    """One phone's entry in the setting ``phones``."""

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
    graphical_interface: bool = Field(
        default=True,
        description="false switches the phone's graphical interface off, which leaves its memory "
        "to the services; `down` switches it on again. `adopt` writes this if the phone has one",
    )


class WrittenSsh(Written):
    """The setting ``ssh``: the SSH login for all phones. A phone may override the user."""

    user: fields.User = Field(description="the user on the phones, for example cloudlet")
    private_key_file: fields.KeyFile = Field(
        description="the path of the private key, for example ~/.ssh/id_ed25519"
    )
    allow_passwords: Literal["cable", "anywhere"] = Field(
        default="cable",
        description="where the passwords of the lab's user and of root log in: cable (over the USB "
        "cable only) or anywhere",
    )
    admins: dict[AdminName, PublicKey] = Field(
        default_factory=dict[str, str],
        description="the public keys that log in, by name, as in {ada: ssh-ed25519 AAAA…}; yours "
        "must be among them. If this setting is missing, cloudlet installs your key only",
    )


class WrittenStatic(Written):
    """The setting ``wifi.static``: the static IPv4 parameters that all phones share."""

    gateway: addresses.Address = Field(
        description="the router's IPv4 address, for example 192.168.8.1"
    )
    prefix: Annotated[int, Field(ge=8, le=30)] = Field(
        default=addresses.DEFAULT_PREFIX, description="the prefix length of the lab's network"
    )
    dns: list[addresses.Address] = Field(
        default_factory=list[str],
        description=(
            "the IPv4 addresses of the name servers. If this setting is missing, the gateway is "
            "the name server"
        ),
    )


class WrittenWifi(Written):
    """The setting ``wifi``. The password is a separate setting, so Pulumi can encrypt it alone."""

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


class WrittenEngine(Written):
    """Settings of Docker on every phone. ``registry_mirror`` is a URL without a path. Sizes are in
    Docker's spelling."""

    registry_mirror: fields.Mirror | None = Field(
        default=None, description="a mirror of Docker Hub, for example http://192.168.8.2:5000"
    )
    log_max_size: fields.LogSize = Field(
        default="5m", description="the largest size of a container's log file, for example 5m"
    )
    log_max_files: Annotated[int, fields.within(ranges.LOG_FILES)] = Field(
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
        description="whether a phone repairs its Docker and its network automatically, and "
        "reserves disk and memory for that. Defaults to the value of exchangeNames",
    )
    check_updates: bool = Field(
        default=True,
        description="whether a phone asks its package servers for updates once a day, so that "
        "status and the alerts report an outdated system. It installs nothing",
    )


class Battery(Written):
    """The setting ``battery``: the charge limit, and thresholds for draining a phone's node."""

    ceiling: Annotated[int, fields.within(ranges.CEILING)] = Field(
        default=80,
        description="the percentage at which phones stop charging, if they have a switch that "
        "passes its test; 100 switches this off",
    )
    untried_switches: bool = Field(
        default=False, description="is ignored, because each phone tests its switch"
    )
    drain_below: Annotated[int, fields.within(ranges.DRAIN_BELOW)] = Field(
        default=10,
        description="the percentage below which a phone's services move to other phones, until "
        "the phone has charged 20 % more; 0 switches this off",
    )
    drain_above: Annotated[int, fields.within(ranges.DRAIN_ABOVE)] = Field(
        default=55,
        description="the temperature in °C above which a phone's services move to other phones, "
        "until the battery is 10 °C cooler; 100 switches this off",
    )
