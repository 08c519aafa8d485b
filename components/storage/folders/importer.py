"""Brings the folders of a stack to their volumes, as ``steps.py`` decides."""

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from contextlib import AbstractContextManager, ExitStack, suppress
from dataclasses import replace
from functools import cached_property, partial
from threading import Lock
from typing import NamedTuple

from components.base.errors import CloudletError
from components.compose.folders.data_folders import ROLE, DataFolder, FolderRole
from components.compose.report import one_line
from components.history import notes
from components.project.hints import copy_hint, hint
from components.remote.engine_api import Engine
from components.remote.parallel import map_all
from components.remote.ssh import Host, PhoneError, connect
from components.storage.downgrades import image_records
from components.storage.downgrades.downgrade_check import Ruling
from components.storage.files.on_phone import unwrap_time
from components.storage.volumes import in_swarm, on_phones

from . import first_copy, folder_record, source
from .mirror import MirrorEdit
from .mirroring import Consent, Mirror
from .progress import CopyProgress
from .receipts import Receipts
from .staging import SCRIPT
from .steps import FolderDecision, ImportStep, VolumeFacts, VolumeImportState, decide, role_of

Manager = Callable[[], AbstractContextManager[Engine]]
_TRANSFERS = (ImportStep.MIRROR, ImportStep.ADOPT)
_UNASKED = Consent()


class _SwarmFacts(NamedTuple):
    """Each volume's phones, the volumes that services mount, and the phones that are up."""

    homes: Mapping[str, Sequence[str]]
    mounted: Collection[str]
    hosts: Sequence[Host]


class _Target(NamedTuple):
    """A folder whose volume has a phone, and what to do with that volume."""

    folder: DataFolder
    host: Host
    facts: VolumeFacts
    decision: FolderDecision


class Importer:
    """Imports and mirrors local folders during one `up`.

    ``homes`` maps each volume to the phones that store it, according to Pulumi's state; the swarm's
    node labels take precedence. ``echo`` prints a permanent line, and ``show`` a progress line.
    ``roles`` gets the role that each volume has on its phone, and ``edits`` what a rollback must
    undo, by volume and phone.
    """

    def __init__(
        self,
        hosts: Mapping[str, Host],
        manager: Manager,
        homes: Mapping[str, Sequence[str]],
        receipts: Receipts,
        *,
        echo: Callable[[str], object],
        show: Callable[[str], object],
    ) -> None:
        self._hosts, self._manager, self._homes = hosts, manager, homes
        self._receipts, self._echo, self._show = receipts, echo, show
        self.roles: dict[str, FolderRole] = {}
        self.edits: dict[str, dict[str, MirrorEdit]] = {}
        # Two stacks may share a volume, and two volumes the free disk of their phone.
        self._mutex = Lock()

    def bring(
        self, stack: str, folders: Iterable[DataFolder], consent: Consent = _UNASKED
    ) -> Ruling:
        """Copies the stack's local folders into volumes; returns whether its services may run."""
        deployed = self._swarm.mounted
        due = [
            folder
            for folder in folders
            if folder.role or folder.has_files or folder.has_filler or folder.volume not in deployed
        ]
        facts = self._query(due)
        decisions = decide(facts)
        # A folder that is planned as an import has not been read yet, and reading may fail.
        read = (
            folder
            for folder in due
            if decisions[folder].step is ImportStep.MIRROR and not folder.source
        )
        with suppress(CloudletError, OSError):
            mirrors = {folder: Mirror(folder, self._receipts, consent) for folder in read}
            if all(
                _is_settled(facts[folder], decisions[folder], mirrors.get(folder)) for folder in due
            ):
                self._note_roles(facts)
                return Ruling(warnings=_unchecked(facts) + _kept(mirrors.values()))
        with self._mutex:
            return self._bring(stack, self._query(due), consent)

    def bring_to_all(self, stack: str, folders: Sequence[DataFolder], consent: Consent) -> Ruling:
        """Mirrors folders of which each phone has its own copy. The filler of a phone that does not
        answer brings the edits later, and the next `up` the deletions."""

        def bring_to(host: Host) -> Ruling:
            try:
                mirrors = [Mirror(folder, self._receipts, consent, host.name) for folder in folders]
                due = [mirror for mirror in mirrors if mirror.is_due()]
                facts = _facts_on(host, [mirror.folder for mirror in due]) if due else {}
                host_by_mirror = {
                    mirror: host for mirror in due if mirror.is_due(facts[mirror.folder])
                }
                if question := self._mirror(stack, host_by_mirror, facts, ()):
                    return Ruling(question=question)
                for mirror in host_by_mirror:
                    if facts[mirror.folder].is_kept != bool(mirror.kept):
                        _mark(
                            host, mirror.folder, FolderRole.MIRROR, stops_filler=bool(mirror.kept)
                        )
            except (CloudletError, OSError) as error:
                return Ruling(warnings=[_failure(folders, error)])
            return Ruling(warnings=_kept(mirrors))

        with self._mutex:
            rulings = map_all(bring_to, self._swarm.hosts)
        return Ruling(
            question="\n".join(
                dict.fromkeys(ruling.question for ruling in rulings if ruling.question)
            ),
            warnings=[*dict.fromkeys(line for ruling in rulings for line in ruling.warnings)],
        )

    def _bring(
        self, stack: str, facts: Mapping[DataFolder, VolumeFacts], consent: Consent
    ) -> Ruling:
        """Mirrors, imports, and then records the roles. Mirrors come first, because they may have
        a question. Roles come last, so that the next `up` repeats a step that has failed."""
        decisions = decide(facts)
        refusals: list[str] = []
        targets: list[_Target] = []
        for folder in facts:
            if decisions[folder].step is ImportStep.REFUSE:
                refusals.append(one_line(_refusal(folder, facts[folder])))
            elif host := self._host(folder):
                targets.append(_Target(folder, host, facts[folder], decisions[folder]))
        if refusals:
            return Ruling(refusal="\n".join(refusals))
        warnings = _unchecked(facts)

        mirrored = [target for target in targets if target.decision.step in _TRANSFERS]
        try:
            mirrors, question = self._mirror_due(stack, mirrored, consent)
        except (CloudletError, OSError) as error:
            folders = [target.folder for target in mirrored]
            return Ruling(refusal=_failure(folders, error), warnings=warnings)
        if question:
            return Ruling(question=question, warnings=warnings)
        warnings += _kept(mirrors.values())

        imported = {
            target.folder: target.host
            for target in targets
            if target.decision.step is ImportStep.COPY
        }
        try:
            import_records = first_copy.copy_all(stack, imported, self._echo, self._show)
        except CloudletError as error:
            return Ruling(refusal=_failure(imported, error))

        for folder, host, volume_facts, planned in targets:
            decision = _with_kept(planned, mirrors.get(folder))
            if folder in import_records:
                decision = replace(decision, record=import_records[folder])
            try:
                self._record(folder, host, volume_facts, decision)
            except (CloudletError, OSError) as error:
                return Ruling(refusal=_failure([folder], error), warnings=warnings)
            if decision.step in (ImportStep.WARN, ImportStep.CHANGED):
                warnings.append(one_line(_not_copied(folder, decision.step, volume_facts)))
        self._note_roles(facts)
        return Ruling(warnings=warnings)

    def _mirror_due(
        self, stack: str, targets: Sequence[_Target], consent: Consent
    ) -> tuple[dict[DataFolder, Mirror], str]:
        """Runs the transfers that may change something. Returns the mirrors of all targets, and
        the question of :meth:`_mirror`."""
        mirrors: dict[DataFolder, Mirror] = {}
        due: dict[Mirror, Host] = {}
        adopted: list[DataFolder] = []
        for target in targets:
            mirror = mirrors[target.folder] = Mirror(target.folder, self._receipts, consent)
            if target.decision.step is ImportStep.ADOPT:
                # The volume was an import until now, so no receipt describes its files.
                adopted.append(target.folder)
                due[mirror] = target.host
            elif mirror.is_due(target.facts):
                due[mirror] = target.host
        facts = {target.folder: target.facts for target in targets}
        return mirrors, self._mirror(stack, due, facts, adopted)

    def _mirror(
        self,
        stack: str,
        hosts: Mapping[Mirror, Host],
        facts: Mapping[DataFolder, VolumeFacts],
        adopted: Collection[DataFolder],
    ) -> str:
        """Runs the transfers; or none of them, and returns a question for the user."""
        due = {
            mirror: host
            for mirror, host in hosts.items()
            if not mirror.leave_to_filler(facts[mirror.folder])
        }
        with ExitStack() as opened:
            phones = {host.name: host for host in due.values()}
            sessions = {name: opened.enter_context(connect(host)) for name, host in phones.items()}
            questions = [
                mirror.prepare(
                    sessions[host.name], facts[mirror.folder], adopts=mirror.folder in adopted
                )
                for mirror, host in due.items()
            ]
            if not any(questions):
                for mirror, host in due.items():
                    edit = mirror.run(
                        self._echo, partial(self._counter, stack, mirror.folder, host)
                    )
                    if edit["paths"]:
                        notes.add(notes.NoteKind.FILES_CHANGED, stack)
                    if edit["paths"] and mirror.folder.last_mark:
                        self.edits.setdefault(mirror.folder.volume, {})[host.name] = edit
        return "\n".join(filter(None, questions))

    def _counter(
        self, stack: str, folder: DataFolder, host: Host, total: int
    ) -> Callable[[int], None]:
        return CopyProgress(stack, folder.path, host.name, 0, total, self._show).count

    def _record(
        self, folder: DataFolder, host: Host, facts: VolumeFacts, decision: FolderDecision
    ) -> None:
        if (record := decision.record) is None:
            return
        if _is_recorded(facts, decision) and decision.step is not ImportStep.COPY:
            return
        try:
            image_records.write_folder(host, folder.volume, record)
            _mark(host, folder, record.role, stops_filler=decision.stops_filler)
        except PhoneError as error:
            if decision.stops_filler or not facts.is_deployed:
                raise
            # This `up` may free the disk.
            self._echo(f"warning: the role of {folder.volume} is not recorded: {error}")

    def _note_roles(self, facts: Mapping[DataFolder, VolumeFacts]) -> None:
        self.roles |= {
            folder.volume: role for folder in facts if (role := role_of(folder, facts[folder]))
        }

    @cached_property
    def _swarm(self) -> _SwarmFacts:
        try:
            with self._manager() as manager:
                homes = {**self._homes, **in_swarm.homes(manager)}
                # A phone that is down would cost a timeout.
                down = in_swarm.phones_down(manager)
                homes = {name: phones for name, phones in homes.items() if down.isdisjoint(phones)}
                tasks = [service["Spec"]["TaskTemplate"] for service in manager.get("/services")]
        except PhoneError:
            return _SwarmFacts(self._homes, (), [*self._hosts.values()])
        mounts = (
            mount for task in tasks for mount in task.get("ContainerSpec", {}).get("Mounts", ())
        )
        hosts = [host for name, host in self._hosts.items() if name not in down]
        return _SwarmFacts(homes, {mount.get("Source", "") for mount in mounts}, hosts)

    def _host(self, folder: DataFolder) -> Host | None:
        phones = [
            phone for phone in self._swarm.homes.get(folder.volume, ()) if phone in self._hosts
        ]
        return self._hosts[phones[0]] if len(phones) == 1 else None

    def _query(self, folders: Sequence[DataFolder]) -> dict[DataFolder, VolumeFacts]:
        facts = {folder: VolumeFacts() for folder in folders}
        for host in self._hosts.values():
            if host_folders := [folder for folder in folders if self._host(folder) is host]:
                try:
                    facts |= _facts_on(host, host_folders)
                except PhoneError as error:
                    facts |= dict.fromkeys(host_folders, VolumeFacts(error=str(error)))
        return {
            folder: replace(facts[folder], is_deployed=folder.volume in self._swarm.mounted)
            for folder in folders
        }


def _mark(host: Host, folder: DataFolder, role: FolderRole, *, stops_filler: bool) -> None:
    on_phones.run(host, SCRIPT, "mark", folder.volume, role, "yes" if stops_filler else "no")


def _facts_on(host: Host, folders: Sequence[DataFolder]) -> dict[DataFolder, VolumeFacts]:
    lines = on_phones.run(host, SCRIPT, "facts", *(folder.volume for folder in folders)).split("\n")
    return {
        folder: _parse_facts(folder, line) for folder, line in zip(folders, lines, strict=False)
    }


def _parse_facts(folder: DataFolder, line: str) -> VolumeFacts:
    contents, listed, kept, restore, imported, untouched, record = line.split(" ", 6)
    facts = VolumeFacts(
        contents=VolumeImportState(contents),
        record=folder_record.parse(record),
        listed=listed.strip("-"),
        is_kept=kept == "yes",
        restore=restore.strip("-"),
        imported=max(0, unwrap_time(int(imported))),
        is_untouched=untouched == "yes",
    )
    if not folder.has_files or role_of(folder, facts) is not FolderRole.IMPORT:
        return facts
    survey = source.survey(folder)
    is_newer = survey.is_newer_than(facts.imported)
    return replace(facts, source=survey.fingerprint, is_source_newer=is_newer)


def _is_settled(facts: VolumeFacts, decision: FolderDecision, mirror: Mirror | None) -> bool:
    """Returns whether the volume already is as the decision wants it."""
    has_work = mirror.is_due(facts) if mirror else decision.step is not ImportStep.NOTHING
    return not has_work and _is_recorded(facts, _with_kept(decision, mirror))


def _is_recorded(facts: VolumeFacts, decision: FolderDecision) -> bool:
    return (facts.record, facts.is_kept) == (decision.record, decision.stops_filler)


def _with_kept(decision: FolderDecision, mirror: Mirror | None) -> FolderDecision:
    """Stops the filler of a volume with kept files, which it may replace."""
    return replace(decision, stops_filler=True) if mirror and mirror.kept else decision


def _kept(mirrors: Iterable[Mirror]) -> list[str]:
    return [line for mirror in mirrors for line in mirror.warnings()]


def _unchecked(facts: Mapping[DataFolder, VolumeFacts]) -> list[str]:
    return [
        one_line(
            f"no phone serves {folder.volume} now, so edits of {folder.path} wait for the next "
            f"`{hint('up')}`; {_why_unknown(volume_facts)}"
        )
        for folder, volume_facts in facts.items()
        if volume_facts.contents is VolumeImportState.UNKNOWN
        if folder.role is FolderRole.MIRROR and (folder.needs_transfer or folder.is_edited)
    ]


def _failure(folders: Collection[DataFolder], error: Exception) -> str:
    volumes, paths = (
        ", ".join(column)
        for column in zip(*((folder.volume, folder.path) for folder in folders), strict=True)
    )
    return (
        f"{volumes} {'has' if len(folders) == 1 else 'have'} not received {one_line(paths)}: "
        f"{error}\nThe next `{hint('up')}` copies what is still missing"
    )


def _not_copied(folder: DataFolder, step: ImportStep, facts: VolumeFacts) -> str:
    start = f"{folder.volume} is already in use, so `up` does not copy {folder.path}"
    advice = f"`{copy_hint(folder.source or folder.place, f'{folder.volume}:/')}` copies it"
    if step is ImportStep.CHANGED:
        start = (
            f"{folder.path} has changed since its import into {folder.volume}, and `up` does not "
            "copy it again"
        )
        # The whole folder would replace what the services have written since.
        survey = source.survey(folder)
        edited = survey.edited_since(facts.imported)
        name = edited[0] if len(edited) == 1 else "<file>"
        command = copy_hint(str(survey.folder / name), f"{folder.volume}:/{name}")
        advice = f"`{command}` copies the file that you edited"
    return f"{start}. If the phone has the right data, move {folder.path} away; otherwise {advice}"


def _why_unknown(facts: VolumeFacts) -> str:
    return facts.error or f"`{hint('status')}` has the reason"


def _refusal(folder: DataFolder, facts: VolumeFacts) -> str:
    contents = facts.contents
    if contents is VolumeImportState.UNKNOWN:
        return (
            f"no phone serves {folder.volume} now, so it cannot get {folder.path}; "
            f"{_why_unknown(facts)}"
        )
    if folder.has_files and contents is VolumeImportState.EMPTY:
        # The owner may have committed the data since `add`, or this is a clone with a part of it.
        return (
            f"{folder.volume} still waits for {folder.path}, but this computer's files do not "
            f"count as data. If they are the data, write {ROLE}: import at the mount "
            f"({folder.mount.place}): {folder.mount_line(FolderRole.IMPORT)}. Otherwise, run "
            f"`{hint('up')}` where the data is; or, to mirror these files, remove {folder.path} "
            "from the stack's imports in the lab's file"
        )
    if folder.is_required:
        give_up = "remove the volume's x-cloudlet-import"
    elif contents is VolumeImportState.EMPTY:
        give_up = f"remove {folder.path} from the stack's imports in the lab's file"
    else:
        give_up = f"run `{hint('delete-volume', volume=f'{folder.volume}.incomplete')}`"
    return (
        f"{folder.volume} still waits for {folder.path}, but this computer does not have these "
        f"files. Run `{hint('up')}` where they are; or, to start without them, {give_up}"
    )
