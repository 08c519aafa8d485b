"""Formats the findings of the downgrade check as messages with next steps. Does no I/O."""

from collections.abc import Iterable, Iterator, Sequence

from components.project.hints import hint
from components.project.own_program import is_in_code
from components.storage.volumes import consent

from .data_paths import BIND_MOUNT
from .image_history import OTHER_DATA, ImageOrigin, ImageRun, contrast
from .version_model import (
    Abandoned,
    Displaced,
    Downgrade,
    Finding,
    Overtaken,
    RetiredTwin,
    Risk,
    Unordered,
    Unverified,
)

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
                    if isinstance(one, Abandoned)
                    if (one.service, one.target) == (finding.service, finding.target)
                )
                lines.append(_abandoned([*same]))
            case RetiredTwin():
                twins = (one for one in findings if isinstance(one, RetiredTwin))
                place = (finding.service, finding.volume)
                olds = [one.old for one in twins if (one.service, one.volume) == place]
                lines.append(_retired_twins(finding, olds))
            case Displaced():
                lines.append(_displaced(finding))
            case Unverified():
                lines.append(
                    f"{finding.service}: no phone serves {finding.volume} now, so cloudlet cannot "
                    f"check whether {finding.image.partition('@')[0]} is older than its data"
                )
    return [*dict.fromkeys(lines)]


def refusal(stack: str, refused: Sequence[Risk], risks: Sequence[Risk]) -> str:
    """Returns the error message for a stack that the downgrade check holds back. The user has not
    accepted the ``refused`` ones of its ``risks``."""
    return "\n".join([*describe(refused), *_next_steps(stack, refused, risks)])


def no_backup(stack: str, reason: str, once: Iterable[str], for_good: Iterable[str] = ()) -> str:
    """Returns the error message for a stack whose data cannot be backed up for its new images. The
    phrases ``once`` accept that for these images, and each of ``for_good`` for a part of the data.
    """
    lines = [f"{stack} has a new image, but its data cannot be backed up first: {reason}"]
    if once := [*once]:
        lines.append(
            f"- To start the new version anyway, with no rollback: {consent.how_to_write(once)}"
        )
    if for_good := [*for_good]:
        words = consent.how_to_write(for_good)
        if once:
            words = f'write "{", ".join(for_good)}" into that label instead'
        only = "" if len(for_good) == 1 else ". What you do not name still gets its backup"
        lines.append(f"- To do without a backup of that data in every update: {words}{only}")
    return "\n".join(lines)


def old_place(finding: Abandoned) -> str:
    """Names where the service's data stays."""
    return f"the {BIND_MOUNT} at {finding.target}" if finding.old == BIND_MOUNT else finding.old


def keep_volume(*candidates: Abandoned) -> str:
    """Returns advice on keeping the data of a renamed volume or folder."""
    if candidates[0].mark:
        return (
            "To keep the data, take the edit back, or first stop the stack and copy the files "
            "there with `cp -a`"
        )
    if any(candidate.old == BIND_MOUNT for candidate in candidates):
        return (
            "To keep the data, take the edit back. Under `compose:`, a bind mount stays one in the "
            "long form, with `bind: {create_host_path: false}`"
        )
    names = " or ".join(_volume_keys(candidate.old) for candidate in candidates)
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


def _abandoned(candidates: Sequence[Abandoned]) -> str:
    first, olds = candidates[0], " or ".join(map(old_place, candidates))
    return (
        f"{first.service} leaves its data in {olds}, and starts {_start(first)}. "
        f"{keep_volume(*candidates)}"
    )


def _start(finding: Abandoned) -> str:
    if not finding.volume:
        return f"without a volume at {finding.target}"
    if finding.mark:
        return "on a different folder, which may lack those files or have older ones"
    if finding.is_stale:
        return f"on its earlier data in {finding.volume}"
    if not finding.is_empty:
        return f"with {_named(finding.volume)} at {finding.target}"
    if finding.folder:
        return (
            f"on {finding.volume}, into which `up` imports {finding.folder} from this computer, "
            "without the phone's later writes"
        )
    return f"on the empty volume {finding.volume}"


def _displaced(finding: Displaced) -> str:
    if finding.is_by_image:
        return (
            f"{finding.service} has its data in {_named(finding.volume)} at {finding.old}, but its "
            f"new image keeps data in {finding.target} instead. To keep the data, go back to the "
            "old image, and follow the application's steps for this upgrade"
        )
    return (
        f"{finding.service} gets {_named(finding.volume)} at {finding.target}, and no longer "
        f"finds that data at {finding.old}. If that is a mistake, take the edit back"
    )


def _named(place: str) -> str:
    return f"a {BIND_MOUNT}" if place == BIND_MOUNT else place


def _volume_keys(place: str) -> str:
    name, _, subpath = place.partition("/")
    return f"`name: {name}` and `subpath: {subpath}`" if subpath else f"`name: {name}`"


def _retired_twins(finding: RetiredTwin, olds: Sequence[str]) -> str:
    names = " or ".join(f"`name: {old}`" for old in olds)
    start = f"a copy of {finding.folder} in" if finding.folder else "the empty volume"
    return (
        f"{finding.service} starts on {start} {finding.volume}. A removed stack with the same "
        f"images has left its data in {' and '.join(olds)}. Only if you have renamed that stack, "
        f"mount a volume with {names} at {finding.target}"
    )


def _downgrade(findings: Sequence[Downgrade]) -> str:
    worst = max(findings, key=lambda finding: finding.is_unexpected)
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


def _next_steps(stack: str, refused: Sequence[Risk], risks: Sequence[Risk]) -> Iterator[str]:
    downgrades = [finding for finding in refused if isinstance(finding, Downgrade)]
    # A service cannot go back from an image that only its peer has run.
    own = [downgrade for downgrade in downgrades if not downgrade.peer]
    newer_runs = [run for downgrade in own for run in downgrade.later]
    if any(run.origin is ImageOrigin.UPDATE for run in newer_runs) and not is_in_code(stack):
        yield "- If a follower or another admin has installed it, get their files: `git pull`"
    if downgrades:
        yield _way_to_keep(stack)
    if own:
        yield from _ways_to_go_back(stack, own)
    if any(isinstance(finding, Unverified) for finding in refused):
        yield f"- To see what is wrong with the volume's phone: `{hint('status')}`"
    what = "your files' version on the present data" if downgrades else "it"
    yield (
        f"- To start {what} anyway: `{_force_hint(stack, newer_runs)}`, or "
        f"{consent.how_to_write(map(consent.phrase, risks))}"
    )


def _way_to_keep(stack: str) -> str:
    if is_in_code(stack):
        return "- To keep the newer version: write its tag into the Stack's file"
    return f"- To keep the newer version: `{hint('update', app=stack, keep=True)}`"


def _ways_to_go_back(stack: str, downgrades: Sequence[Downgrade]) -> Iterator[str]:
    newer_runs = [run for downgrade in downgrades for run in downgrade.later]
    service = next((one.service for one in downgrades if one.has_later_update), "")
    undo = hint("update", app=stack, undo=True, service=service)
    if any(run.update for run in newer_runs):
        yield f"- To go back with the data from before the update: `{undo}`"
    elif is_in_code(stack):
        force = _force_hint(stack, newer_runs)
        yield (
            "- To go back with the data of a backup: write `replicas: 0` for the Stack's services, "
            f"run `{force}` and `{hint('restore', file='<file>', volumes=stack)}`, and start them"
        )
    else:
        restore = hint("restore", file="<file>", volumes=stack, images=True)
        listed = hint("restore", list=True)
        yield (
            f"- To go back with the data of a backup: `{restore}`. Without a file, `{listed}` "
            "lists the scheduled backups"
        )
    if any(run.origin is ImageOrigin.UNKNOWN for run in newer_runs) and not is_in_code(stack):
        # An older release recorded its updates only in the lock file.
        yield f"- To undo an update with its data: bring its lock file back, and run `{undo}`"


def _force_hint(stack: str, newer_runs: Sequence[ImageRun]) -> str:
    # Without a refresh, Pulumi does not see a manual change, and would not revert it.
    if any(run.origin in (ImageOrigin.MANUAL, ImageOrigin.UNKNOWN) for run in newer_runs):
        return hint("refresh up", force=stack)
    return hint("up", force=stack)
