"""Faults that cloudlet once had, or must never get. Each function puts one back with ``patch``, and
returns the rules by which the simulation must notice."""

from dataclasses import replace
from types import SimpleNamespace

from cloudlet.operations.volumes import in_place, running_images
from components.remote.ssh import PhoneError
from components.storage.downgrades import abandoned, image_records, version_check
from components.storage.failover import switching
from components.storage.failover.program.live_data import LiveData
from components.storage.failover.program.protocol import StateMachine
from components.storage.failover.program.state import DRAINED
from components.storage.updates.swarm_lab import SwarmLab
from components.storage.volumes import decision
from components.storage.volumes.scan_model import Kind, VolumeScan

from . import rules, versions
from .disk import STACK


def an_old_record_hides_newer_plain_volumes(patch):
    real = VolumeScan.copies

    def copies(scan, volume):
        found, record = real(scan, volume), scan.record(STACK)
        has_live = any(it.kind is Kind.LIVE and it.phone == record.home for it in found)
        return [it for it in found if it.stack] if record.is_on and has_live else found

    patch(VolumeScan, "copies", copies)
    return {rules.NEWEST_WINS}


def up_overlooks_the_snapshot_of_a_former_standby(patch):
    real = decision._find_successor

    def find_successor(*arguments):
        verdict = real(*arguments)
        best = verdict.best
        if best and best.kind is Kind.SNAPSHOT and best.phone != verdict.record.standby:
            return replace(verdict, outcome=decision.DataState.NEW, best=None)
        return verdict

    patch(decision, "_find_successor", find_successor)
    return {rules.NEVER_EMPTY}


def the_record_in_a_backup_blocks_up(patch):
    real = switching._next_epoch

    def next_epoch(verdict, scan, stack, agreed):
        if agreed.has_standby and not scan.in_stores(stack):
            raise PhoneError(f"{agreed.home} is still the home. Run `make failover`")
        return real(verdict, scan, stack, agreed)

    patch(switching, "_next_epoch", next_epoch)
    return {rules.SERVES_AGAIN}


def a_standby_that_cannot_run_tasks_is_kept(patch):
    real = StateMachine.on_view

    def on_view(machine, *arguments):
        real(machine, *arguments)
        machine._unfit_since = None

    patch(StateMachine, "on_view", on_view)
    return {rules.PROTECTED_AGAIN}


def a_home_out_of_the_swarm_never_hands_over(patch):
    def must_hand_over(machine, _):
        return machine.contact is not None and machine.nodes.get(machine.phone) == DRAINED

    patch(StateMachine, "must_hand_over", must_hand_over)
    return {rules.SERVES_AGAIN}


def a_tick_deletes_the_store_that_is_just_adopted(patch):
    async def adopt(live_data, record):
        """Without the mutex, so the tick finds live data on a phone that is not the home."""
        if not live_data._store.has_live():
            await live_data._replication.unpin_all("")
            await live_data._store.create_live()
        await live_data._node.save(live_data._machine.learn(record))

    patch(LiveData, "adopt", adopt)
    return {rules.SERVES_AGAIN}


def the_home_does_not_stop_itself(patch):
    patch(StateMachine, "lease_end", float("inf"))
    return {rules.ONE_WRITER}


def a_standby_that_has_resigned_grants_leases(patch):
    real = StateMachine.on_lease_request

    def on_lease_request(machine, record, caller, now):
        is_standby = record == machine.record and machine.phone == record.standby
        return real(machine, record, caller, now) or is_standby

    patch(StateMachine, "on_lease_request", on_lease_request)
    return {rules.ONE_WRITER}


def a_silent_standby_that_may_have_taken_over_is_ignored(patch):
    """Its sequence is too rare for the lives, so test_promises.py plays it."""
    patch(decision, "_may_have_taken_over", lambda *_: False)
    return {rules.NEWEST_WINS}


def the_old_version_does_not_wait_for_the_standby(patch):
    patch(SwarmLab, "await_standby", lambda *_: None)
    return {versions.OLD_ON_MIGRATED}


def up_checks_no_version(patch):
    patch(version_check, "_downgrades", lambda *_: ())
    return {versions.OLD_ON_MIGRATED}


def a_renamed_service_forgets_its_versions(patch):
    def former_names(service, _planned, record, _declared):
        return [name for name in record if name == service.service]

    patch(version_check, "_former_names", former_names)
    # This check would take the former name for a second service with the same application.
    patch(version_check, "_behind_peers", lambda *_: ())
    return {versions.OLD_ON_MIGRATED}


def a_renamed_volume_starts_empty_unasked(patch):
    patch(abandoned, "find", lambda *_: ())
    return {rules.NEVER_EMPTY}


def a_restore_claims_no_generation(patch):
    patch(in_place, "_new_generations", lambda *_: {})
    return {rules.NEVER_EMPTY}


def a_restore_checks_no_version(patch):
    # Only for this module, because `up` uses the same check.
    unchecked = SimpleNamespace(**vars(image_records) | {"older_than": lambda *_: ()})
    patch(running_images, "image_records", unchecked)
    return {versions.OLD_ON_MIGRATED}


ALL = (
    an_old_record_hides_newer_plain_volumes,
    up_overlooks_the_snapshot_of_a_former_standby,
    the_record_in_a_backup_blocks_up,
    a_standby_that_cannot_run_tasks_is_kept,
    a_home_out_of_the_swarm_never_hands_over,
    a_tick_deletes_the_store_that_is_just_adopted,
    the_home_does_not_stop_itself,
    a_standby_that_has_resigned_grants_leases,
    the_old_version_does_not_wait_for_the_standby,
    up_checks_no_version,
    a_renamed_service_forgets_its_versions,
    a_renamed_volume_starts_empty_unasked,
    a_restore_claims_no_generation,
    a_restore_checks_no_version,
)
