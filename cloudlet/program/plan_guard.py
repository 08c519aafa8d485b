"""Makes `pulumi up --plan` refuse an outdated plan at the roll call, before any change.

Pulumi compares a resource with the plan only when its turn comes. By then, other resources have
changed, and the error prints the differing inputs, even secret ones:
https://github.com/pulumi/pulumi/blob/v3.259.0/pkg/resource/deploy/plan.go (``MakeError``).
So the first resource has an input for each source of the others' inputs, with a checksum. The lab's
settings need none: they are inputs of Pulumi's dynamic provider, which comes even earlier.
"""

import hashlib
import json
from collections.abc import Mapping
from dataclasses import is_dataclass
from typing import Any, cast

from components.compose import Content, StackSpec
from components.services.specs.fingerprints import fingerprint

from .inputs import LabArgs

# The error prints the checksum, so it must be too short to confirm a guessed password. After a
# collision, Pulumi still refuses the resource itself.
_DIGITS = 4


def checksums(lab: LabArgs) -> dict[str, str]:
    """Returns the checksums by the names that Pulumi's error shows."""
    return {
        # The proxy gets a new private key each year.
        **({"certificate": _checksum(lab.names.site.chain)} if lab.names else {}),
        **{f"stack {name}": _of_stack(spec) for name, spec in lab.stacks.items()},
    }


def _checksum(value: object) -> str:
    text = json.dumps(value, sort_keys=True, default=_as_json)
    return hashlib.sha256(text.encode()).hexdigest()[:_DIGITS]


def _of_stack(spec: StackSpec) -> str:
    services = [
        # A build's paths may differ between computers.
        vars(service)
        | {
            "build": service.build and (service.build.args, service.build.secrets),
            "secret_marks": None,
        }
        for service in spec.services.values()
    ]
    return _checksum([services, spec.networks, spec.secrets, spec.configs])


def _as_json(value: Any) -> object:
    if isinstance(value, Content):
        return value.name, fingerprint(value)
    return vars(value) if is_dataclass(value) else dict(cast("Mapping[str, Any]", value))
