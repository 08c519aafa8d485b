"""Describes what a rollout changes, from its old and its new inputs."""

from collections.abc import Callable, Iterator, Mapping
from typing import Any, cast

from pulumi.output import Unknown

from components.compose.identifiers import OWNER_STOPPED_LABEL
from components.compose.units import whole_numbers
from components.dynamic import RUN_SECONDS, plan_words
from components.dynamic.memo import cached
from components.handover.name_plan import becomes_job
from components.project import run_log, run_options
from components.project.plan_data import ServicePlan
from components.remote.swarm_objects import ServiceSpec
from components.run import shared
from components.services.readiness import filled_folders
from components.services.specs import spec_changes
from components.services.specs.docker_spec import image_of
from components.services.specs.drift import changed_keys
from components.stacks import data_warnings
from components.storage.downgrades import downgrade_inputs
from components.storage.volumes import renewal

from .rollout_props import TRIAL, RolloutInputs, RolloutOutputs, has_spec

Props = Mapping[str, Any]
_NEW_IMAGE = "its image is a different version"


def describe(olds: Props, news: Props) -> ServicePlan:
    """Describes a service's changes for the preview. ``olds`` is empty for a new service."""
    if olds and not (has_spec(olds) and has_spec(news)):
        return _from_hashes(olds, news)
    changes = [[*change] for change in spec_changes.changes(olds, news)]
    if not olds:
        return ServicePlan(changes=changes, remarks=[], edited=[])
    before, after = olds["parts"], news["parts"]
    remarks = [*plan_words.additions(before, after), *_named_paths(olds["spec"], news["spec"])]
    known = before if isinstance(after, Unknown) else after
    if "legend" not in olds and before.get("depends_on") != known.get("depends_on"):
        remarks.append("depends_on changes")
    if not changes and not remarks:
        remarks = plan_words.service_changes(before, after)
    edited = changed_keys(whole_numbers(news["spec"]), whole_numbers(olds["spec"]))
    return ServicePlan(changes=changes, remarks=remarks, edited=edited)


def _named_paths(old: ServiceSpec, new: ServiceSpec) -> Iterator[str]:
    """Names the restart for a volume that cloudlet adds, which no edit of the file may explain."""
    before, after = renewal.anonymous_volumes(old), renewal.anonymous_volumes(new)
    if paths := ", ".join(path for volume, path in after.items() if volume not in before):
        yield f"restarts to keep the files of {paths} in a named volume"


def problems(olds: Props, news: Props) -> list[str]:
    """Returns the errors for a change that Swarm cannot make."""
    if not olds.get("service_id") or "job" not in news:
        return []
    return [becomes_job(news["service"])]


def in_words(olds: Props, news: Props) -> str:
    """Describes a service's planned changes in one line, for Pulumi's own display."""
    plan = describe(olds, {spec_changes.KNOWN_SECRETS: [*run_log.stack_secrets()], **news})
    if len(plan["changes"]) == 1 and plan["changes"][0][0] == "stopped":
        return "stops" if plan["changes"][0][2] else "starts again"
    if has_spec(news) and downgrade_inputs.is_filler(news["spec"]):
        # Its command is cloudlet's own script, and its labels are checksums.
        return "checks the folder's files on the phone again"
    changes = [
        words
        for key, old, new in plan["changes"]
        for words in plan_words.difference(str(key), _quoted(old), _quoted(new))
    ]
    return "; ".join([*plan["remarks"], *changes]) or "a new definition; no task restarts"


def data_messages(olds: Any, news: Any) -> Iterator[str]:
    """Yields what a changed service may do to the data in its volumes."""
    if has_spec(news) and filled_folders.fills_written_volume(news["spec"]):
        yield f"{news['service']}: `up` sets aside and names each file that it replaces or removes"
    if "spec" in olds and has_spec(news) and run_options.current().command != "up":
        yield from data_warnings.for_change(olds["spec"], news["spec"], news.get("image_name", ""))
    if not begins_update(olds, news) or run_options.current().command == "up":
        return
    data = ", ".join(news["backed_up"])
    if "built" in news:
        yield f"{news['service']}: for its new build, `up` first backs up {data}"
    else:
        yield (
            f"{news['service']}: for its new image, `up` pauses the stack and backs up {data}. If "
            "the new version fails, the old one returns with that data"
        )


def begins_update(olds: Any, news: Any) -> bool:
    """Returns whether a service's change makes `up` begin with a pre-update backup."""
    if "backed_up" not in news or not gets_new_image(olds, news):
        return False
    return OWNER_STOPPED_LABEL not in news["spec"].get("Labels", ())


def gets_hostname_port(olds: Props, news: Props) -> bool:
    """Returns whether a hostname leads to a different port of the service. Its rollout then changes
    nothing, but fails unless the tasks listen there, before the proxy gets the route."""
    if "hostname_ports" not in olds or plan_words.is_for_plan():
        return False
    return bool({*news.get("hostname_ports", ())} - {*olds["hostname_ports"]})


class _InUpdate(set[str]):
    """The services that this preview expects in a trial."""


def follows_update(olds: Any, news: Any) -> bool:
    """Returns, in Pulumi's own preview, whether a service depends on one that begins an update.
    `up` restarts it with its rollout, which `up --plan` allows only if the preview has said so."""
    if not isinstance(news.get(TRIAL), Unknown) or plan_words.is_for_plan():
        return False
    follows = not shared(_InUpdate).isdisjoint(news.get("needs", ()))
    # A new build restarts only the services that wait for its completion.
    has_followers = "built" not in news or news.get("until_done")
    if follows or (has_followers and begins_update(olds, news)):
        shared(_InUpdate).add(news["service"])
    return follows


def replaced_inputs(service: str, read: Callable[[], Props]) -> Props:
    """Returns the old inputs of a rollout that this run replaces. Pulumi passes them to ``diff``,
    but not to the following ``check``, so the first result of ``read`` is cached."""
    return cached(("replaced rollout", service), read, RUN_SECONDS)


def gets_new_image(olds: RolloutOutputs, news: RolloutInputs) -> bool:
    """Returns whether the service's image changes. An image that is still unknown in a preview
    counts as new, because it must be built."""
    if not has_spec(news):
        return False
    if "spec" in olds:
        return image_of(olds["spec"]) != image_of(news["spec"])
    # Without the old spec, the state has only the image name from the compose file.
    parts = cast("dict[str, str] | Unknown", news.get("parts", {}))
    if "parts" not in olds or isinstance(parts, Unknown):
        return False
    return olds["parts"].get("image") != parts.get("image")


def _from_hashes(olds: Props, news: Props) -> ServicePlan:
    """Describes a service's changes by hashes, as the first release's Pulumi state has no spec."""
    before: dict[str, str] = olds.get("parts", {})
    after: dict[str, str] | Unknown = news["parts"]
    if "image_name" in news and before:
        after = (before if isinstance(after, Unknown) else after) | {"image": news["image_name"]}
    words = plan_words.service_changes(before, after) if before else []
    if not words or isinstance(after, Unknown):
        return ServicePlan(changes=[], remarks=[_NEW_IMAGE], edited=["image"])
    edited = [key for key in sorted({*before, *after}) if before.get(key) != after.get(key)]
    return ServicePlan(changes=[], remarks=[", ".join(words)], edited=edited)


def _quoted(value: str | None) -> str | None:
    return '""' if value == "" else value
