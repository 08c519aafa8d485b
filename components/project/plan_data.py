"""The data that providers pass to `cloudlet preview` through Pulumi's events. Does no I/O."""

from collections.abc import Mapping
from typing import Any, Final, TypedDict

# For a plan, a new or changed rollout has a :class:`ServicePlan` in this input. The events
# alone are not enough: Pulumi hides a whole environment if one of its variables has a secret.
SERVICE_PLAN: Final = "plan"
# For a plan, a build has in this input the tag that it gets if its files were not built before.
PLANNED_TAG: Final = "planned_tag"
# The remark for a rollout whose outputs lack a spec.
FIRST_SPEC: Final = "restarts once, because cloudlet 0.1.0 has defined it"
# In a preview without the passphrase, each secret is replaced by a text that begins with this.
PLACEHOLDER: Final = "cloudlet-placeholder-"
# What `up` does until the swarm's output ``is_expiry_applied`` is true. Only the phones know more.
EXPIRY_CHECK: Final = (
    "if the phones' certificates do not follow certificateExpiry, they are renewed, and both "
    "join tokens change"
)


class ServicePlan(TypedDict):
    """The planned changes of one service.

    Each of ``changes`` is [setting name, old value, new value], with None for an unset value.
    ``remarks`` describe in words the changes that have no old and new value to show. ``edited``
    lists the changed compose keys, as named in ``drift.PLACES``.
    """

    changes: list[list[str | None]]
    remarks: list[str]
    edited: list[str]


def task_history(settings: Mapping[str, Any]) -> int:
    """Returns how many tasks the swarm keeps of a replica. A state without the key stands for 1."""
    return int(settings.get("task_history", 1))
