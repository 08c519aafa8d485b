"""The properties of networks, secrets and configs, as pulumi-docker 5.2.0 has them."""

from typing import Any, Final

from .conversions import LABELS
from .schema import Attr, Block, Kind, Resource
from .validators import standard_base64


def labels(*, fixed: bool, **options: Any) -> Attr:
    """Returns the schema for Docker labels. With `fixed`, a changed label replaces the resource."""
    text = Attr(kind="string", required=True, force_new=fixed)
    block = {"label": text, "value": text}
    return Attr(kind="set", block=block, convert=LABELS, keeps_order=True, **options)


def _fixed(kind: Kind, **options: Any) -> Attr:
    return Attr(kind=kind, force_new=True, **options)


_FIXED_LABELS: Final = labels(fixed=True, force_new=True, always=True)
_NAME: Final = _fixed("string", required=True)

_IPAM_CONFIG: Final[Block] = {
    "auxAddress": _fixed("map"),
    "gateway": _fixed("string"),
    "ipRange": _fixed("string", api="IPRange"),
    "subnet": _fixed("string"),
}

NETWORK: Final = Resource(
    token="docker:index/network:Network",
    title="network",
    schema_version=1,
    attrs={
        "attachable": _fixed("bool", always=True),
        "driver": _fixed("string", computed=True, always=True),
        "ingress": _fixed("bool", always=True),
        "internal": _fixed("bool", computed=True, always=True),
        "ipamConfigs": _fixed(
            "set",
            computed=True,
            block=_IPAM_CONFIG,
            tf="ipam_config",
            api="IPAM.Config",
            always=True,
            keeps_order=True,
        ),
        "ipamDriver": _fixed("string", default="default", api="IPAM.Driver", always=True),
        "ipamOptions": _fixed("map", api="IPAM.Options"),
        "ipv6": _fixed("bool", api="EnableIPv6"),
        "labels": _FIXED_LABELS,
        "name": _NAME,
        "options": _fixed("map", computed=True, always=True),
        "scope": Attr(kind="string", computed=True, output=True),
    },
)

SECRET: Final = Resource(
    token="docker:index/secret:Secret",
    title="secret",
    schema_version=1,
    attrs={
        "data": _fixed("string", required=True, sensitive=True, validate=standard_base64),
        "labels": _FIXED_LABELS,
        "name": _NAME,
    },
)

CONFIG: Final = Resource(
    token="docker:index/serviceConfig:ServiceConfig",
    title="config",
    exactly_one_of=("data", "dataRaw"),
    attrs={
        "data": _fixed("string", validate=standard_base64),
        "dataRaw": _fixed("string"),
        "labels": _FIXED_LABELS,
        "name": _NAME,
    },
)
