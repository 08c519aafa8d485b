"""Runs the handovers of one service's rollout, in the process of Pulumi's dynamic providers."""

from collections import defaultdict
from collections.abc import Callable, Generator, Iterator, Sequence
from contextlib import contextmanager, suppress
from copy import deepcopy
from functools import partial
from threading import Lock
from typing import TypedDict

from components.base.errors import CloudletError
from components.compose.storage import home_constraint
from components.dynamic import show
from components.remote.engine_api import Engine
from components.remote.ssh import PhoneError
from components.remote.swarm_api import inspect_service
from components.remote.swarm_objects import ServiceObject, ServiceSpec
from components.run import shared
from components.services import held_spec
from components.services.readiness.convergence import Progress
from components.services.readiness.ports import ContainerPort
from components.services.readiness.waiting import progress_of
from components.services.sending import update_service, wants_tasks
from components.services.specs.docker_spec import constraints_of, stack_of
from components.services.specs.drift import changed_keys
from components.services.volume_data import has_new_version_run
from components.storage.unfinished.decision import Resume, decide
from components.storage.unfinished.snapshot import Snapshot

from . import predecessors, unfinished


class HandoverProps(TypedDict, total=False):
    """A rollout's part in the handovers of this `up`. Each rollout of such an `up` has them."""

    stops: list[str]  # the predecessors that stop first
    may_stop: list[str]  # those that stop if Swarm finds no room for this service
    volumes: list[str]  # those that it takes from them
    staying: list[str]  # the predecessors that are still in the files
    guarded_stacks: list[str]
    stops_first: bool  # whether this service is a predecessor itself
    leaves: held_spec.OldNetworks  # the networks that are deleted, if it may be in one
    pauses: bool  # for the plan: whether it stops first, or its network is deleted
    is_forced: bool  # whether it must be rolled out, even if it is unchanged
    is_converted: bool  # whether its stack has changed between `file:` and `compose:`


class _Run:
    """A predecessor that stays has a rollout of its own, which runs beside its successor's."""

    def __init__(self) -> None:
        self._mutex = Lock()
        self._locks: defaultdict[str, Lock] = defaultdict(Lock)
        # The services that have their new spec, each with the successors that rely on that.
        self.sent: dict[str, set[str]] = {}
        # Each service as it was before its rollout, with the volumes that it takes.
        self.before: dict[str, tuple[ServiceObject, Sequence[str]]] = {}
        # The stacks in which a new version is known to have run.
        self.changed_stacks: set[str] = set()

    def lock(self, service: str) -> Lock:
        with self._mutex:
            return self._locks[service]


class ServiceHandover:
    """Stops the predecessors of ``service``, and starts them again if its rollout fails."""

    def __init__(self, manager: Engine, service: str, props: HandoverProps | None) -> None:
        self._manager, self._service, self._props = manager, service, props or {}
        self._is_expected = props is not None
        self._run = shared(_Run)
        self._stopped: dict[str, held_spec.Record] = {}
        # The same, and the predecessors that needed no stop because they had their new spec.
        self._predecessors: list[str] = []
        self._has_made_room = False
        self._has_unread_tasks = False
        self._old_spec: ServiceSpec | None = None
        # The same, if the service was stopped for a handover.
        self._held_spec: ServiceSpec | None = None
        self._is_final = False
        self.keeps_new_spec = False
        """Whether the service has its new spec, and Swarm does not roll that back."""
        self.is_in_trial = False
        """Whether the rollback of its stack's update gives the service its old spec."""

    @property
    def is_final(self) -> bool:
        """Whether data has moved or was renewed, so that no old version may run again."""
        return self._is_final

    @property
    def was_stopped(self) -> bool:
        """Whether the service itself was stopped for a handover. Swarm's own rollback would return
        to that stop."""
        return self._held_spec is not None

    @property
    def has_old_version(self) -> bool:
        """Whether a service that ran before is stopped until this rollout ends."""
        held_record = held_spec.record_of(self._held_spec) if self._held_spec else None
        return any(
            record["was_running"] for record in (held_record, *self._stopped.values()) if record
        )

    @property
    def listened(self) -> frozenset[ContainerPort]:
        """The ports of the service's old task, if a handover has stopped it."""
        record = held_spec.record_of(self._held_spec) if self._held_spec else None
        return frozenset(map(ContainerPort, record["listened"] if record else ()))

    def has_new_version_run(self) -> bool:
        """Returns whether this run has started a new version of any service in this one's stack,
        which may have changed the data. Call it before Swarm drops the failed tasks. Tasks that
        cannot be read do not count, because a rollback must follow.
        """
        if self._old_spec is None:
            return False
        stack = stack_of(self._old_spec)
        for name, (before, taken) in [*self._run.before.items()]:
            if stack not in self._run.changed_stacks and stack_of(before["Spec"]) == stack:
                try:
                    tasks = self._manager.get("/tasks", filters={"service": [name]})
                    if has_new_version_run(before, tasks, taken):
                        self._run.changed_stacks.add(stack)
                except PhoneError:
                    self._has_unread_tasks = True
        return stack in self._run.changed_stacks

    def stop_predecessors(self) -> None:
        self._stop(self._props.get("stops", ()))

    def make_room(self) -> None:
        """Stops the predecessors that have only reservations. Further calls do nothing."""
        if not self._has_made_room:
            self._has_made_room = True
            self._stop(self._props.get("may_stop", ()))
            self._note_sent()

    def make_final(self) -> None:
        """Records that the service's data has moved or was renewed, so that neither its old spec
        nor a predecessor is resumed, even by a later run."""
        self._is_final = True
        own = [self._service] if self.was_stopped else []
        for name in (*own, *self._predecessors):
            predecessors.edit_record(self._manager, name, held_spec.mark_final)

    @contextmanager
    def own_turn(self, image: str = "") -> Generator[ServiceObject]:
        """Yields the service, for the caller to send its spec with ``image``. If a successor needs
        what the old tasks have, they have ended by then. Afterwards, no successor stops it."""
        manager, service = self._manager, self._service
        self._edit_records(partial(held_spec.note_heir, successor=service, image=image))
        with self._run.lock(service):
            self._leave_old_networks()
            if self._props.get("stops_first"):
                predecessors.refuse_data_loss(manager, [service], self._guarded_stacks)
                predecessors.stop(manager, service, ())
            elif self._is_successor and _only_waits(progress_of(manager, service)):
                # Swarm gives up a waiting task of an earlier spec, even if that task is up to date:
                # https://github.com/moby/swarmkit/blob/master/manager/scheduler/scheduler.go
                # (``noSuitableNode``).
                predecessors.stop(manager, service, self._stopped, has_failed=True)
            running = inspect_service(manager, service)
            before = deepcopy(running)
            self._run.before[service] = before, self._volumes
            self._old_spec = deepcopy(before["Spec"])
            if held_spec.record_of(self._old_spec):
                self._held_spec = self._old_spec
            yield running
            self._run.sent[service] = set()
        # Outside of the lock, because two services may be each other's predecessor.
        self._note_sent()

    @contextmanager
    def undone_on_failure(self, *, is_wanted: bool) -> Generator[None]:
        """Lets the stopped services run again after an error, and adds that to its text."""
        giving = [*self._props.get("stops", ()), *self._props.get("may_stop", ())]
        with unfinished.rolling_out(self._service, giving):
            try:
                yield
            except CloudletError as error:
                if self.is_final:
                    # The error may be that of recording this.
                    with suppress(PhoneError):
                        self.make_final()
                if not is_wanted or self.is_final or not (self._is_expected or self.was_stopped):
                    raise
                raise PhoneError("\n".join([str(error), *self._give_back()])) from None

    @property
    def _volumes(self) -> Sequence[str]:
        return self._props.get("volumes", ())

    @property
    def _is_successor(self) -> bool:
        return bool(self._props.get("stops") or self._props.get("may_stop"))

    @property
    def _guarded_stacks(self) -> Sequence[str]:
        return self._props.get("guarded_stacks", ())

    def _leave_old_networks(self) -> None:
        """Does what the new network's hook may be doing just now. A spec that is sent during that
        stop would start a task beside the old one, which still has its ports and volumes."""
        manager, service, networks = self._manager, self._service, self._props.get("leaves")
        if networks and held_spec.is_attached(inspect_service(manager, service)["Spec"], networks):
            predecessors.refuse_data_loss(manager, [service], self._guarded_stacks)
            predecessors.detach(manager, service, networks)

    def _give_back(self) -> Iterator[str]:
        """Undoes the handovers, and yields what runs now. Pulumi starts no rollout after a failure,
        so this also resumes the services that wait for their own. The end of the run names those
        that stay stopped (:mod:`.unfinished`), but has no time to wait for a start."""
        resumed: dict[str, held_spec.Record] = {}
        try:
            has_run = self.has_new_version_run()

            def may_have_new_data(old: ServiceSpec) -> bool:
                is_predecessor = old["Name"] in self._stopped
                return (has_run and is_predecessor) or stack_of(old) in self._run.changed_stacks

            self._withdraw()
            self._release_predecessors(may_have_run=has_run or self._has_unread_tasks)
            specs = predecessors.all_specs(self._manager)
            for name in (name for name in specs if held_spec.record_of(specs[name])):
                try:
                    resumed |= self._resume_unless_replaced(name)
                except PhoneError as error:
                    yield f"cannot start the old {name} yet: {error}"
            for name, record in resumed.items():
                yield from predecessors.report_start(self._manager, name, record, may_have_new_data)
        except PhoneError as error:
            yield f"cannot undo the handover: {error}"

    def _stop(self, names: Sequence[str]) -> None:
        staying = [name for name in names if name in self._props.get("staying", ())]
        predecessors.refuse_data_loss(self._manager, staying, self._guarded_stacks)
        for name in names:
            self._predecessors.append(name)
            with self._run.lock(name):
                if name in self._run.sent:
                    self._run.sent[name].add(self._service)
                    continue
                show(f"{self._service}: stopping {name}")
                if record := predecessors.stop(
                    self._manager, name, [self._service], volumes=self._volumes
                ):
                    self._stopped[name] = record

    def _note_sent(self) -> None:
        if self._predecessors:
            spec = inspect_service(self._manager, self._service)["Spec"]
            self._edit_records(partial(held_spec.note_sent, successor=spec, volumes=self._volumes))

    def _edit_records(self, change: Callable[[ServiceSpec], None]) -> None:
        for name in self._predecessors:
            with self._run.lock(name):
                predecessors.edit_record(self._manager, name, change)

    def _note_successors(self, spec: ServiceSpec) -> None:
        """Adds to the service's stopped ``spec`` what its successors were sent while the service
        had its new one, and so no record."""
        record = held_spec.record_of(spec)
        for name in self._run.sent.keys() & (record["successors"] if record else ()):
            successor = inspect_service(self._manager, name)["Spec"]
            held_spec.note_sent(spec, successor, self._run.before[name][1])

    def _withdraw(self) -> None:
        """Makes the failed service give up what it has taken."""
        manager, service = self._manager, self._service
        with self._run.lock(service):
            successors = self._run.sent.pop(service, set[str]())
            if self.is_in_trial:
                return
            if self._held_spec:
                predecessors.stop(manager, service, successors, has_failed=True)
                held_spec.give_up(self._held_spec, successors)
                self._note_successors(self._held_spec)
                update_service(manager, service, self._held_spec, "")
            elif self._stopped and self.keeps_new_spec:
                sent = inspect_service(manager, service)["Spec"]
                if self._old_spec and changed_keys(self._old_spec, sent) == ["deploy.mode"]:
                    # Only its further replicas have needed the room.
                    update_service(manager, service, self._old_spec, "")
                else:
                    predecessors.stop(manager, service, self._stopped, has_failed=True)

    def _release_predecessors(self, *, may_have_run: bool) -> None:
        """Takes the service out of its predecessors' records, unless it still has their volume, as
        after the rollback to a spec that a killed `up` has sent."""
        spec = inspect_service(self._manager, self._service)["Spec"]
        taken = {*map(home_constraint, self._volumes)}
        if wants_tasks(spec) and taken.intersection(constraints_of(spec)):
            return
        for name in self._predecessors:
            # An earlier run may have started it, whose tasks are gone.
            record = self._stopped.get(name)
            is_heir = may_have_run or not record or self._service in record["heirs"]
            forget = partial(held_spec.forget_successor, successor=self._service, is_heir=is_heir)
            with self._run.lock(name):
                predecessors.edit_record(self._manager, name, forget)

    def _resume_unless_replaced(self, name: str) -> dict[str, held_spec.Record]:
        with self._run.lock(name):
            # Before the specs are read, so that a rollout which ends meanwhile is in one of them.
            coming = unfinished.in_rollout() - {self._service}
            specs = predecessors.all_specs(self._manager)
            for action in decide(Snapshot(specs=specs, coming=coming)):
                if isinstance(action, Resume) and action.service == name:
                    action.run(self._manager)
                    return {name: action.record}
            return {}


def _only_waits(progress: Progress) -> bool:
    return bool(progress.waiting) and not progress.running
