"""Names and labels of objects in a swarm, and which names Swarm allows."""

import re
from collections.abc import Mapping
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from .node import YamlNode

# The stacks that cloudlet adds for hostnames: the proxy, its networks, and the public proxy.
PROXY_STACKS = ("cloudlet-names", "cloudlet-network", "cloudlet-public")
# `docker stack deploy` sets these labels on everything that it creates, and so does cloudlet.
NAMESPACE_LABEL = "com.docker.stack.namespace"
# Marks an external network that `up` has created, because it was missing.
CREATED_EXTERNAL_LABEL = "cloudlet.external"
# Says that cloudlet has made a service, network, secret or config: see `services/specs/marks.py`.
MARK_LABEL = "cloudlet.made"
IMAGE_LABEL = "com.docker.stack.image"
# A label PAGE_LABEL + PORT of a service holds the title of the page at this port.
PAGE_LABEL = "cloudlet.page."
# A service's label BACKUP_LABEL + VOLUME holds the command that backs up this volume.
BACKUP_LABEL = "cloudlet.backup."
# Where a service has this label, cloudlet never runs a second task of it.
ONE_TASK_LABEL = "cloudlet.one-task"
# A service with this label may move to another phone, and starts there with an empty volume.
LEAVES_VOLUME_LABEL = "cloudlet.leaves-volume"
# If this label is off, the service's DNS name may stay hidden until its health check passes.
EARLY_NAME_LABEL = "cloudlet.early-name"
# With this label, Swarm restarts an unhealthy task of a service under `compose:`, too.
RESTART_UNHEALTHY_LABEL = "cloudlet.restart-unhealthy"
# If this label is off, a service's new task may start while its old task still writes.
ONE_WRITER_LABEL = "cloudlet.one-writer"
# The risks to the stack's data to which the user consents (see storage/volumes/consent.py).
ACCEPT_LABEL = "cloudlet.accept"
# Marks a service to which an update's rollback gave its old definition. It has the image tried.
ROLLED_BACK_LABEL = "cloudlet.rolled-back"
# The rollout removes this label, so it marks services of an `up` that is running or was killed.
EARLY_LABEL = "cloudlet.started-early"
# Says which spec a rollout has sent last (see stacks/rollouts/rollout_changes.py).
SENT_LABEL = "cloudlet.sent"
# Says which run has changed the image, and from what (see storage/updates/image_changes.py).
IMAGE_CHANGE_LABEL = "cloudlet.image-change"
# A scheduled job has these labels, and its container has RUN_LABEL (see services/jobs.py).
SCHEDULE_LABEL = "cloudlet.schedule"
TIMEZONE_LABEL = "cloudlet.schedule.timezone"
TIMETABLE_LABEL = "cloudlet.schedule.timetable"
TIMEOUT_LABEL = "cloudlet.schedule.timeout"
NEEDS_LABEL = "cloudlet.schedule.needs"
RESULTS_LABEL = "cloudlet.schedule.results"
# The labels of a service that its file does not have, and that each update keeps.
KEPT_LABELS = (MARK_LABEL, RESULTS_LABEL)
RUN_LABEL = "cloudlet.run"
# The service and the container of a one-off command have this label, with their service's name.
ONE_OFF_LABEL = "cloudlet.one-off"
# Marks a job whose runs cannot overlap, because it has a guard port and a pinned volume.
GUARDED_LABEL = "cloudlet.schedule.guarded"
# Marks a service whose last update had the order `start-first` by cloudlet's choice.
STARTS_FIRST_LABEL = "cloudlet.starts-first"
# Tells monitoring that the service is healthy during its restart delay (see periodic.py).
PERIODIC_LABEL = "cloudlet.periodic"
# Each service of a stack with `stopped: true` has this label.
OWNER_STOPPED_LABEL = "cloudlet.stopped"
# No phone meets this constraint. It stops a global service or a job, which cannot be scaled.
NOWHERE = "node.id == drained-by-cloudlet"
# The range for guard ports. It lies above Linux's ephemeral ports.
GUARD_PORTS = range(61000, 65536)
# cloudlet sets these labels on every node, besides those in the lab's config file.
PHONE_LABEL = "cloudlet.phone"
ARCHITECTURE_LABEL = "cloudlet.arch"
# The node that has a volume has the label VOLUME_LABEL + VOLUME.
VOLUME_LABEL = "cloudlet.volume."
# The node that has the data of a service's bind mounts has the label FOLDERS_LABEL + SERVICE.
FOLDERS_LABEL = "cloudlet.folders."
# drain_phones.sh drains a phone temporarily, and sets this label to the reason.
DRAINED_LABEL = "cloudlet.drained"

_SERVICE = re.compile(r"[a-zA-Z0-9](?:[a-zA-Z0-9_-]*[a-zA-Z0-9])?", re.ASCII)
_CONTENT = re.compile(r"[a-zA-Z0-9](?:[a-zA-Z0-9_.-]*[a-zA-Z0-9])?", re.ASCII)
_INVALID_NAME = "Swarm refuses this name; write letters, digits, and - or _ between them"
LONGEST_SERVICE = 63
_LONGEST_CONTENT = 64
# The length of the suffix that ``services/specs/fingerprints.py`` adds to such a name: -0123abcd.
_FINGERPRINT = 9
LONGEST_UNPINNED_CONTENT = _LONGEST_CONTENT - _FINGERPRINT


def own_name(fields: Mapping[str, YamlNode]) -> str | None:
    """Returns the explicit ``name`` of a volume, network, secret or config, or ``None``."""
    return fields["name"].text() or None if "name" in fields else None


def check_service_name(node: YamlNode, key: str, stack: str) -> None:
    """Reports a name that Swarm would refuse for the service ``<stack>_<key>``."""
    if not _SERVICE.fullmatch(key):
        node.report.problem(node.path, _INVALID_NAME)
    else:
        _check_length(node, f"{stack}_{key}", LONGEST_SERVICE)


def check_content_name(node: YamlNode, name: str, *, pinned: bool) -> None:
    """Reports a name that Swarm would refuse for a secret or config. cloudlet appends a content
    hash, which must also fit, unless the compose file sets the name explicitly (``pinned``)."""
    if not _CONTENT.fullmatch(name) or (pinned and len(name) > _LONGEST_CONTENT):
        node.problem(
            f"Swarm refuses this name; write at most {_LONGEST_CONTENT} letters, digits, and "
            "- _ or . between them"
        )
    elif not pinned:
        _check_length(node, name, LONGEST_UNPINNED_CONTENT)


def check_network_name(node: YamlNode, name: str) -> None:
    """Reports a name that Swarm would refuse for a network."""
    if not _SERVICE.fullmatch(name):
        node.problem(_INVALID_NAME)
    else:
        _check_length(node, name, LONGEST_SERVICE)


def _check_length(node: YamlNode, name: str, limit: int) -> None:
    if len(name) > limit:
        message = f"the name {name} is longer than {limit} characters; write a shorter one"
        node.report.problem(node.path, message)


def external_name(key: str, fields: Mapping[str, YamlNode]) -> str | None:
    """Returns the name of an ``external`` object, or ``None`` if the stack creates the object."""
    external = fields.get("external")
    if external is None:
        return None
    given = own_name(fields)
    if not external.is_mapping:
        return (given or key) if external.boolean() else None
    inner = external.fields({"name"}).get("name")
    if inner is not None and given is not None:
        inner.problem("repeats name; remove external.name and write external: true")
    return (inner.text() if inner is not None else given) or key
