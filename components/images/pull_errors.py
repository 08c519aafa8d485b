"""Explains why a phone cannot pull an image, and gives the next steps."""

import re

from components.project.hints import hint
from components.project.program_terms import by_form
from components.remote.engine_api import Engine, engine
from components.remote.host_cache import host_of
from components.remote.ssh import PhoneError
from components.remote.swarm_api import inspect_node, name_of
from components.services.readiness.task_records import created_at

from .registry import pull
from .upstream import rate_limit_advice

# Before Docker 29.7, Swarm only logs why a pull failed. The task then fails with this error.
NO_SUCH_IMAGE = "No such image"
# Docker 29's image store says only: failed to resolve reference "IMAGE": IMAGE: not found
UNKNOWN = re.compile(
    r"\b(manifest|name) unknown\b|\bmanifest .*not found|\bresolve (reference|image)\b.*: not found"
)
_PULL_ERROR = re.compile(
    r"\bresolve (reference|image)\b|\bpull(ing)?\b|\bmanifest\b|https?://\S+/v2/|toomanyrequests"
)
RATE_LIMITED = re.compile(r"too ?many ?requests", re.IGNORECASE)
_OFFLINE = re.compile(r"lookup \S+ on \S+: (?!no such host)|is unreachable|no route to|[tT]imeout")


def advice(reason: str) -> str:
    """Returns the fix for a rate limit or network error in ``reason``; otherwise empty."""
    if RATE_LIMITED.search(reason):
        return f"The registry {rate_limit_advice()}"
    if _OFFLINE.search(reason):
        return "The phone does not reach the registry; check the router's internet and name server"
    return ""


def explain(failure: str, manager: Engine, service: str, login: str) -> str:
    """Returns an extra line for a service's ``failure`` if a pull caused it; otherwise empty."""
    # The other lines are the service's own output.
    reason = failure.partition("\n")[0].partition("its last task failed: ")[2]
    if NO_SUCH_IMAGE in failure:
        return _explain_missing(manager, service, login)
    return _remedy(reason, has_digest="sha256:" in reason) if _PULL_ERROR.search(reason) else ""


def _explain_missing(manager: Engine, service: str, login: str) -> str:
    """Repeats the pull on a phone whose task lacked its image, to get Docker's real error."""
    try:
        tasks = manager.get("/tasks", filters={"service": [service]})
        # An older task may have lacked a different image.
        for task in sorted(tasks, key=created_at, reverse=True):
            if NO_SUCH_IMAGE not in task["Status"].get("Err", ""):
                continue
            if "NodeID" in task and (
                host := host_of(name_of(inspect_node(manager, task["NodeID"])))
            ):
                image = task["Spec"]["ContainerSpec"]["Image"]
                with engine(host) as phone:
                    return _describe_pull(host.name, image, pull(phone, image, "", login))
    except PhoneError as error:
        return str(error)
    return ""


def _describe_pull(phone: str, image: str, reason: str) -> str:
    if not reason:
        return f"{phone} could pull the image now; run `{hint('up')}` again"
    remedy = _remedy(reason, has_digest="@" in image)
    return f"{phone} cannot pull the image ({reason}). {remedy}".strip()


def _remedy(reason: str, *, has_digest: bool) -> str:
    if has_digest and UNKNOWN.search(reason):
        remedy = by_form(
            lab=f"`{hint('lock')}` records the current one",
            program="write a tag or digest that it has",
        )
        return f"The registry has lost this version; {remedy}"
    return advice(reason)
