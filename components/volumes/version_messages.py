"""Formats the findings of the downgrade check as messages with next steps. Does no I/O."""

from collections.abc import Iterable, Iterator, Sequence

from components.project.hints import hint
from components.project.own_program import is_in_code

from .image_history import OTHER_DATA, ImageOrigin, ImageRun
from .version_model import Abandoned, Downgrade, Finding, NewImage, Overtaken, Unordered, Unverified

_SHORT_DIGEST = len("sha256:") + 12
_UPDATE_OFFER = "- To update"
_INSTALLED = {
    ImageOrigin.FILES: "",
    ImageOrigin.UPDATE: ", which `update` installed,",
    ImageOrigin.MANUAL: ", which was installed without `up` (in Portainer, for example),",
    ImageOrigin.UNKNOWN: ", which was installed by `update` or by hand,",
}


def describe(findings: Sequence[Finding]) -> list[str]:
    """Returns a line for each downgrade finding; a service gets one line for all its volumes."""
    lines: list[str] = []
    for finding in findings:
        match finding:
            case Downgrade():
                same = (one for one in findings if one.service == finding.service)
                lines.append(_downgrade([one for one in same if isinstance(one, Downgrade)]))
            case Unordered():
                last, image = contrast(finding.last, finding.image)
                lines.append(
                    f"{finding.service}: cloudlet cannot tell whether {image} is older than "
                    f"{last}, which may have migrated its data: no version or build date shows it"
                )
            case Overtaken():
                newer, older = contrast(finding.newer, finding.image)
                lines.append(
                    f"{finding.service} still runs {older} on {finding.volume}, which "
                    f"{finding.peer} may migrate with {newer}; give both the same version"
                )
            case Abandoned():
                same = (
                    one
                    for one in findings
                    if (one.service, one.volume) == (finding.service, finding.volume)
                )
                lines.append(_abandoned([one for one in same if isinstance(one, Abandoned)]))
            case Unverified():
                lines.append(
                    f"{finding.service}: no phone serves {finding.volume} now, so cloudlet cannot "
                    f"check whether {finding.image.partition('@')[0]} is older than its data"
                )
    return [*dict.fromkeys(lines)]


def refusal(stack: str, findings: Sequence[Finding]) -> str:
    """Returns the error message for a stack that the downgrade check refuses."""
    return "\n".join([*describe(findings), *_next_steps(stack, findings)])


def describe_new_images(images: Sequence[NewImage]) -> list[str]:
    """Returns a line for each service whose new image would start without a backup."""
    lines: list[str] = []
    for service, new_image in {image.service: image for image in images}.items():
        last, image = contrast(new_image.last, new_image.image)
        data = _data_in(other.volume for other in images if other.service == service)
        lines.append(f"{service}: {last} → {image} may migrate {data}, and `up` makes no backup")
    return lines


def way_to_back_up(stack: str, images: Sequence[NewImage]) -> str:
    """Returns the advice on how to install new images so that their migration can be undone."""
    if is_in_code(stack) or not all(image.is_deployed for image in images):
        return f"- To back up the data first: `{hint('backup', volumes=stack)}`"
    return f"{_UPDATE_OFFER} {stack} with a backup and a rollback: `{hint('update', app=stack)}`"


def is_update_offered(question: str, stack: str = "") -> bool:
    """Returns whether the text advises `update` for this stack, or without one for any stack."""
    return f"{_UPDATE_OFFER} {stack}".rstrip() + " " in question


def keep_volume(*candidates: Abandoned) -> str:
    """Returns advice on keeping the data of a renamed volume or folder."""
    names = " or ".join(f"`name: {candidate.old}`" for candidate in candidates)
    advice = (
        f"To keep the data, take the edit back, or mount a volume with {names} at "
        f"{candidates[0].target}"
    )
    if folder := candidates[0].folder:
        advice += f". That volume does not get your edits of {folder}"
    return advice


def describe_held_service(finding: Downgrade) -> str:
    """Returns a warning that an image newer than the deployed one may have migrated the data."""
    newer, older = contrast(finding.later[-1].image, finding.image)
    return (
        f"{finding.service} has {older}, but {newer} may have migrated this copy of "
        f"{finding.volume}"
    )


def contrast(one: str, other: str) -> list[str]:
    """Formats two images for comparison. Short digests are shown only if the tags are equal."""
    parts = [image.partition("@") for image in (one, other)]
    if parts[0][0] != parts[1][0]:
        return [name for name, _, _ in parts]
    return [f"{name}{at}{digest[:_SHORT_DIGEST]}" for name, at, digest in parts]


def _abandoned(candidates: Sequence[Abandoned]) -> str:
    first, olds = candidates[0], " or ".join(candidate.old for candidate in candidates)
    start = f"the empty volume {first.volume}"
    if first.is_stale:
        start = f"its earlier data in {first.volume}"
    elif first.folder:
        start = (
            f"{first.volume}, into which `up` imports {first.folder} from this computer, without "
            "the phone's later writes"
        )
    return (
        f"{first.service} leaves its data in {olds}, and starts on {start}. "
        f"{keep_volume(*candidates)}"
    )


def _downgrade(findings: Sequence[Downgrade]) -> str:
    worst = max(findings, key=lambda finding: finding.blocks)
    last = worst.later[-1]
    newer, older = contrast(last.image, worst.image)
    whose = f" of {worst.peer}" if worst.peer else ""
    data = _data_in(finding.volume for finding in findings)
    return (
        f"{worst.service}: {newer} → {older} goes back to an older version. "
        f"{newer}{whose}{_INSTALLED[last.origin]} may have migrated {data}"
    )


def _data_in(volumes: Iterable[str]) -> str:
    names = sorted({volume for volume in volumes if not volume.startswith(OTHER_DATA)})
    return f"the data in {', '.join(names)}" if names else "the stack's data"


def _next_steps(stack: str, findings: Sequence[Finding]) -> Iterator[str]:
    downgrades = [finding for finding in findings if isinstance(finding, Downgrade)]
    # A service cannot go back from an image that only its peer has run.
    newer_runs = [run for downgrade in downgrades if not downgrade.peer for run in downgrade.later]
    yield from _ways_to_keep(stack, downgrades)
    if newer_runs:
        yield from _ways_to_go_back(stack, newer_runs)
    if any(isinstance(finding, Unverified) for finding in findings):
        yield f"- To see what is wrong with the volume's phone: `{hint('status')}`"
    force = _force_hint(stack, newer_runs)
    yield f"- To start your files' version on the present data anyway: `{force}`"


def _ways_to_keep(stack: str, downgrades: Sequence[Downgrade]) -> Iterator[str]:
    if any(not downgrade.is_built for downgrade in downgrades):
        if is_in_code(stack):
            yield "- To keep the newer version: write its tag into the Stack's file"
        else:
            yield f"- To keep the newer version: `{hint('update', app=stack, keep=True)}`"
    # The lock file has no built images.
    for service in sorted({downgrade.service for downgrade in downgrades if downgrade.is_built}):
        yield f"- To keep the newer version of {service}: write it as `image`, in place of `build`"


def _ways_to_go_back(stack: str, newer_runs: Sequence[ImageRun]) -> Iterator[str]:
    if is_in_code(stack):
        force = _force_hint(stack, newer_runs)
        yield (
            "- To go back with the data of a backup: write `replicas: 0` for the Stack's services, "
            f"run `{force}` and `{hint('restore', file='<file>', volumes=stack)}`, and start them"
        )
        return
    undo = hint("update", app=stack, undo=True)
    if any(run.update for run in newer_runs):
        yield f"- To go back with the data from before the update: `{undo}`"
    else:
        restore = hint("restore", file="<file>", volumes=stack, images=True)
        yield f"- To go back with the data of a backup: `{restore}`"
    if any(run.origin is ImageOrigin.UNKNOWN for run in newer_runs):
        # An older release recorded its updates only in the lock file.
        yield f"- To undo an update with its data: bring its lock file back, and run `{undo}`"


def _force_hint(stack: str, newer_runs: Sequence[ImageRun]) -> str:
    # Without a refresh, Pulumi does not see a manual change, and would not revert it.
    if any(run.origin in (ImageOrigin.MANUAL, ImageOrigin.UNKNOWN) for run in newer_runs):
        return hint("refresh up", force=stack)
    return hint("up", force=stack)
