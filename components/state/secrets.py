"""Finds and removes the secrets that older releases have stored as plain text. Does no I/O.

The first release kept a service's whole definition in the inputs of its ``docker.Service``. No run
replaces those, because Pulumi keeps an input whose changes it ignores.
"""

from collections.abc import Callable, Iterator, Sequence
from typing import Any

from components.compose.identifiers import NAMESPACE_LABEL
from components.project.hints import hint
from components.services.specs.spec_changes import is_traced, recorded_secrets, texts_by_setting
from components.services.specs.spec_secrets import texts

from .records import Props, Saved
from .stacks import DeployedService

# Later releases set none of these.
_DEFINED = ("env", "args", "commands", "healthcheck", "labels")


def rotation_warning(olds: Props, news: Props, state: Callable[[], Saved]) -> str:
    """Returns a warning about the secrets that an older release did not hide; empty if none.
    ``olds`` and ``news`` are the inputs of a rollout."""
    if isinstance(olds.get("spec"), dict):
        keys = _exposed_by_rollout(olds, news)
        where = "`up` encrypts the state, but its older copies and earlier plans may have"
    else:
        service_id = olds.get("service_id")
        keys = _exposed_by_service(service_id, state(), news) if service_id else []
        where = f"`{hint('up')}` cleans the state, unlike `pulumi up`, but its older copies have"
    if not keys:
        return ""
    return (
        f"warning: {news['service']}: an older cloudlet did not treat {', '.join(keys)} as secret. "
        f"{where} these values; rotate the passwords among them"
    )


def _exposed_by_rollout(olds: Props, news: Props) -> list[str]:
    """Returns the settings whose current secret is plain text in the rollout's old inputs."""
    if is_traced(olds):
        return []
    secrets = recorded_secrets(news) - recorded_secrets(olds)
    before = {key: strings for key, (_, strings) in texts_by_setting(olds).items()}
    return [
        name
        for key, (name, strings) in texts_by_setting(news).items()
        if strings & secrets & before.get(key, frozenset())
    ]


def _exposed_by_service(service_id: str, saved: Sequence[Any], news: Props) -> list[str]:
    """Returns the settings whose current secret is plain text in the ``docker.Service``. A
    variable's value counts without its name."""
    services = (resource for resource in saved if resource.get("id") == service_id)
    plain = {text for service in services for _, text in texts(service)}
    secrets = {
        text for text in recorded_secrets(news) if text in plain or text.split("=", 1)[-1] in plain
    }
    return [name for name, strings in texts_by_setting(news).values() if strings & secrets]


def has_definitions(saved: Saved) -> bool:
    """Returns whether :func:`remove_definitions` would change these resources."""
    return any(_with_definition(saved))


def remove_definitions(state: Props) -> None:
    """Removes the first release's definitions from a whole state, in place. Call it after `up`,
    which reads them to say which secrets to rotate."""
    for inputs in _with_definition(state["deployment"]["resources"]):
        image = inputs["taskSpec"]["containerSpec"]["image"]
        inputs["taskSpec"] = {"containerSpec": {"image": image}}
        if isinstance(inputs.get("labels"), list):
            inputs["labels"] = [
                label for label in inputs["labels"] if label.get("label") == NAMESPACE_LABEL
            ]


def _with_definition(saved: Sequence[Any]) -> Iterator[dict[str, Any]]:
    # A service of the user's own program has no rollout.
    service_ids = [service.service_id for service in DeployedService.all(saved)]
    for resource in saved:
        if resource["type"] == "docker:index/service:Service" and resource.get("id") in service_ids:
            container = resource["inputs"].get("taskSpec", {}).get("containerSpec", {})
            if any(map(container.get, _DEFINED)):
                yield resource["inputs"]
