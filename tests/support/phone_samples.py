"""What a phone and a swarm are made with in tests of components."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pulumi

from components.members.swarm_init import SwarmSettings
from components.phone import PhoneArgs, Wifi
from components.remote.ssh import Host

PASSWORD, WIFI_PASSWORD = "phone-pass", "wifi-pass-word"
SETTINGS = SwarmSettings(
    address_pool="10.20.0.0/16",
    address_pool_mask=24,
    certificate_expiry=31_536_000_000_000_000,
    heartbeat=20_000_000_000,
    data_path_port=4789,
    token_epoch=0,
)
# The phones of one swarm need different addresses.
_ADDRESSES = {"two": "10.0.0.2", "three": "10.0.0.3"}


def phone_args(name: str = "phone-1", **changes: Any) -> PhoneArgs:
    args = PhoneArgs(
        host=Host(name=name, host="127.0.0.1", port=2201, user="cloudlet", key_file="~/.ssh/id"),
        address=_ADDRESSES.get(name, "10.0.0.1"),
        password=pulumi.Output.secret(PASSWORD),
        private_key=pulumi.Output.secret("PRIVATE KEY"),
        docker_config={"log-driver": "local"},
        routing="host",
        wifi=Wifi(ssid="cloudlet", password=WIFI_PASSWORD, forget=("ut-public",)),
    )
    return replace(args, **changes)
