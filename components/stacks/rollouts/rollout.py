"""Sends a service's complete spec through Docker's API, and waits until the tasks run.

Pulumi's docker provider only creates the service. That provider lacks some fields,
deletes a service to change other fields, and restarts all tasks to scale a service.
"""

from collections.abc import Generator, Iterable
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from typing import Any

import pulumi
from pulumi.dynamic import CheckResult, CreateResult, DiffResult, ReadResult, Resource, UpdateResult

from components.base.errors import CloudletError
from components.compose.identifiers import EARLY_LABEL, NAMESPACE_LABEL
from components.compose.units import whole_numbers
from components.dynamic import (
    RUN_SECONDS,
    Provider,
    echo,
    echo_once,
    for_saved_plan,
    lab_lock,
    plan_words,
    show,
    targeting,
)
from components.dynamic.memo import cached
from components.dynamic.props import DRIFT, PREVIEW, UNSETTLED
from components.dynamic.recording import ServiceImage
from components.handover import after_rollback, unfinished
from components.handover.name_plan import becomes_job
from components.handover.service_plan import CLAIMS
from components.handover.services import ServiceHandover
from components.images import arrivals
from components.project import run_log
from components.project.plan_data import FIRST_SPEC, SERVICE_PLAN
from components.pulumi_compat import recorded_inputs
from components.remote import host_cache
from components.remote.engine_api import Engine, EngineError
from components.remote.ssh import Host, PhoneError
from components.remote.swarm_api import inspect_service, manager_of
from components.remote.swarm_objects import ServiceObject, ServiceSpec
from components.services import carriers, leftovers, overlap, resuming, stopping
from components.services.readiness import allocation, filled_folders
from components.services.readiness.convergence import is_kept_ended, without_recovered_failures
from components.services.readiness.explanation import explain
from components.services.readiness.waiting import progress_of
from components.services.sending import create_service, replicas_of, update_service
from components.services.specs import one_time
from components.services.specs.adoption import keep_equivalent_parts
from components.services.specs.disk_marks import mounts_of
from components.services.specs.docker_spec import image_of, is_job
from components.services.specs.drift import changed_keys, touches
from components.services.specs.spec_changes import (
    KNOWN_SECRETS,
    hides_replicas,
    secret_names,
    without_names,
)
from components.stacks.external import look_up
from components.state.secrets import rotation_warning
from components.state.stacks import DeployedDrain, DeployedService
from components.storage.downgrades import image_records
from components.storage.downgrades.image_history import contrast
from components.storage.folders import mirror_undo
from components.storage.folders.last_deployment import image_record_in
from components.storage.updates import image_changes
from components.storage.updates.swarm_lab import Site
from components.storage.updates.trial import Trial, taking_part
from components.storage.volumes import anonymous_volumes, renewal

from . import (
    rollout_changes,
    rollout_drift,
    rollout_plan,
    rollout_restarts,
    rollout_wait,
)
from .drain import Drain
from .rollout_args import RolloutArgs, inputs_of
from .rollout_changes import Resume, Running, Send, decide, labelled
from .rollout_props import (
    DRIFTED_KEYS,
    HANDOVER,
    TRIAL,
    RolloutInputs,
    RolloutOutputs,
    deployed_service,
    has_spec,
    trial_of,
    with_stand_ins,
)


class RolloutProvider(Provider):
    """Updates the service if its compose file changed, or if a refresh found drift."""

    updates = ("replicas", "spec_digest", "managers", "login", DRIFT, UNSETTLED)
    updates += (rollout_restarts.MARK,)
    replaces = ("service_id", "job")

    def check(self, _olds: dict[str, Any], news: RolloutInputs) -> CheckResult:
        """Adds the input ``spec_digest``, which changes with the service's compose definition."""
        if lines := rollout_plan.problems(_olds, news):
            raise CloudletError("\n".join(lines))
        if _olds and not _olds.get("file_digest"):
            echo_once(
                "stacks: resources of the type Scale are no longer needed; deleting them changes "
                "nothing in the swarm"
            )
        new_digest = rollout_changes.new_digest(_olds, news)
        inputs = rollout_restarts.checked(_olds, news)
        inputs["spec_digest"] = _olds["spec_digest"] if new_digest is None else new_digest

        news = with_stand_ins(news)
        # Pulumi checks a resource that it replaces once more, without the old inputs.
        before = _olds or rollout_plan.replaced_inputs(news["service"], dict)
        if plan_words.is_for_plan() and new_digest is not None:
            inputs[SERVICE_PLAN] = rollout_plan.describe(before, news)
        elif not _olds and rollout_changes.has_other_definition(before, news):
            echo_once(f"{news['service']}: {rollout_plan.in_words(before, news)}")
        if changed := rollout_restarts.causes(_olds, news):
            if plan_words.is_for_plan():
                inputs[SERVICE_PLAN] = rollout_restarts.with_restart(
                    inputs.get(SERVICE_PLAN), changed
                )
            else:
                echo_once(f"{news['service']}: {rollout_restarts.reason(changed)}")

        if has_spec(news):
            if _olds and (warning := rotation_warning(_olds, news, targeting.state)):
                echo_once(warning)
            run_log.hide(news.get("known_secrets", ()))
        if not plan_words.is_for_plan():
            inputs.pop(KNOWN_SECRETS, None)
        return CheckResult(for_saved_plan(inputs), [])

    def diff(self, _id: str, _olds: RolloutOutputs, _news: RolloutInputs) -> DiffResult:
        diff = super().diff(_id, _olds, _news)
        if not targeting.is_refresh():
            diff.changes = _is_due(_olds, _news) or diff.changes or _is_behind(_olds, _news)
        if diff.replaces:
            rollout_plan.replaced_inputs(_news["service"], recorded_inputs)
        return diff

    def service_in(self, props: Any, /) -> ServiceImage:
        return deployed_service(props)

    def reasons(self, olds: RolloutOutputs, news: RolloutInputs) -> Iterable[str]:
        names = secret_names(recorded_inputs() or olds, news)
        return without_names(self._reasons(olds, with_stand_ins(news)), names)

    def _reasons(self, olds: RolloutOutputs, news: RolloutInputs) -> Iterable[str]:
        if rollout_changes.is_forced(news) and not targeting.is_refresh():
            return
        name, old, new = news["service"], olds["replicas"], news["replicas"]
        if old != new and min(old, new) >= 0 and not plan_words.is_for_plan():
            counts = (
                "a new number of"
                if hides_replicas(recorded_inputs() or olds, news)
                else f"{old:.0f} → {new:.0f}"
            )
            yield f"{name}: {counts} replicas"
        if UNSETTLED in olds:
            yield "the swarm was restored, so `up` waits until its services run"
        yield from rollout_drift.plan_lines(olds, news)
        if olds["spec_digest"] == news["spec_digest"]:
            return
        if "file_digest" in olds and olds["file_digest"] == news["file_digest"]:
            yield f"{name}: the names of its stack lead to a different address"
        elif "parts" in olds and not plan_words.is_for_plan():
            # Only the state's inputs are certain to match their legend.
            yield f"{name}: {rollout_plan.in_words(recorded_inputs() or olds, news)}"
        yield from rollout_plan.data_messages(olds, news)

    def create(self, props: RolloutInputs) -> CreateResult:
        return CreateResult(props["service"], _roll_out(None, props))

    def read(self, id_: str, props: RolloutOutputs) -> ReadResult:
        try:
            with manager_of(props) as manager:
                service = inspect_service(manager, id_)
                progress = without_recovered_failures(progress_of(manager, id_))
                is_settled = replace(progress, stop_message="").converged
                # `up` has nothing to repair: the service starts when the command of `run` ends.
                is_settled = is_settled or carriers.keeps_waiting(manager, service["Spec"])
        except PhoneError as error:
            if isinstance(error, EngineError) and error.status == 404:
                return ReadResult(None, {})
            echo_once(str(error))
            return ReadResult(id_, dict(props))
        if is_kept_ended(service):
            return ReadResult(id_, dict(props))
        findings = (DRIFT, DRIFTED_KEYS, "undone")
        known = {key: value for key, value in props.items() if key not in findings}
        replicas = replicas_of(service)
        if changed := rollout_drift.drifted_keys(props, service["Spec"]):
            known[DRIFT] = rollout_drift.manual_change_message(id_, changed)
            if "image" in changed and "spec" in props:
                sent, runs = contrast(image_of(props["spec"]), image_of(service["Spec"]))
                known[DRIFT] = (
                    f"{known[DRIFT]} from {runs} to {sent}, unless that version is older than "
                    "the stack's data"
                )
            known[DRIFTED_KEYS] = changed
        elif replicas == props["replicas"] and not is_settled:
            known[DRIFT] = f"{explain(id_, progress, [])}; `up` waits until all tasks run"
        return ReadResult(id_, {**known, "replicas": replicas})

    def update(self, _id: str, _olds: RolloutOutputs, _news: RolloutInputs) -> UpdateResult:
        return UpdateResult(_roll_out(_olds, _news))

    def delete(self, _id: str, _props: RolloutOutputs) -> None:
        # The states of older releases have no ``Drain``, which would stop the tasks.
        with stopping.ignoring_missing_service(), manager_of(_props) as manager:
            if _props["service_id"]:
                _record_changed_image(manager, _props)
                stopping.drain(manager, _props["service_id"])
            elif job_id := _props.get("docker_id"):
                stopping.remove(manager, job_id)


class Rollout(Resource, module="cloudlet", name="Rollout"):
    """A deployment of one service, complete when the service runs as its compose file specifies. It
    creates its own :class:`Drain`, and depends on it."""

    service_id: pulumi.Output[str]
    docker_id: pulumi.Output[str]
    running_id: pulumi.Output[str]
    """Docker's id of the service or job, as soon as it runs."""

    def __init__(
        self, name: str, args: RolloutArgs, opts: pulumi.ResourceOptions | None = None
    ) -> None:
        # A job's Drain has a different name than a service's. With one name, a service that becomes
        # a job would replace its Drain, and so be stopped before the rollout can refuse that.
        drain_name = f"{name.removesuffix('-rollout')}-{'job-' if args.job else ''}drain"
        inputs, secret_inputs = inputs_of(args)
        self.drain = Drain(
            drain_name,
            service=args.service,
            service_id=args.service_id,
            access=args.access,
            claims=args.claims,
            predecessors=args.predecessors,
            opts=pulumi.ResourceOptions.merge(opts, args.moved(DeployedDrain, drain_name)),
        )
        rollout_opts = pulumi.ResourceOptions(
            depends_on=[self.drain],
            # This also encrypts the outputs of an unchanged rollout, without an update.
            additional_secret_outputs=["spec", *secret_inputs],
            # Pulumi would print a plain old value beside its secret successor. The provider prints
            # the changes instead.
            hide_diffs=["spec", *secret_inputs, *([TRIAL] if TRIAL in inputs else [])],
        )
        opts = pulumi.ResourceOptions.merge(
            opts, rollout_opts.merge(args.moved(DeployedService, name))
        )
        super().__init__(RolloutProvider(), name, inputs, opts)
        self.running_id = self.docker_id if args.job else self.service_id


def _is_due(olds: RolloutOutputs, news: RolloutInputs) -> bool:
    """Returns whether this run has work for a service whose definition may be unchanged."""
    name = news["service"]
    if (is_first := rollout_changes.is_first_spec(olds, news)) and not plan_words.is_for_plan():
        echo_once(f"{name}: {FIRST_SPEC}")
    if volumes := has_spec(news) and renewal.wanted(news["spec"]):
        echo_once(f"{name}: renewing {', '.join(volumes)}")
    return (
        rollout_plan.follows_update(olds, news)
        or rollout_changes.is_forced(news)
        or rollout_changes.is_in_update(news)
        or ("hostname_ports" in news and rollout_plan.gets_hostname_port(recorded_inputs(), news))
        or is_first
        or bool(volumes)
    )


def _is_behind(olds: RolloutOutputs, news: RolloutInputs) -> bool:
    """Returns whether the state lacks the spec that was sent last. A preview reaches no phone, and
    only a refresh makes Pulumi create a missing service again. Raises PhoneError."""

    def read() -> dict[str, ServiceObject]:
        with manager_of(news) as manager:
            return {service["Spec"]["Name"]: service for service in manager.get("/services")}

    if news.get(PREVIEW) is not False:
        return False
    service = cached(("services", news["swarm_id"]), read, RUN_SECONDS).get(news["service"])
    return service is not None and rollout_changes.is_unrecorded(olds, service)


def _roll_out(olds: RolloutOutputs | None, news: RolloutInputs) -> dict[str, Any]:
    """Does what :func:`decide` says, and waits for the tasks. Returns the outputs."""
    with _deploying(news) as (manager, handover, trial):
        outs = {**_outputs_of(news), "docker_id": _job_id(manager, olds, news)}
        with handover.own_turn(image_of(news["spec"])) as service:
            running = _observe(manager, olds, news, service, trial)
            action = decide(olds, news, running)
            ports = rollout_wait.choose_ports(
                manager, news, handover, trial, olds, rolls_back=action.rolls_back
            )
            match action:
                case Send(spec=spec, restarts=restarts, rolls_back=rolls_back):
                    rolls_back &= _send(manager, news, spec, service, handover, restarts=restarts)
                    outs["sent"] = rollout_changes.label_of(spec)
                case Resume(rolls_back=rolls_back):
                    rollout_wait.resume_update(manager, service, rolls_back=rolls_back)
                    outs["sent"] = rollout_changes.label_of(service["Spec"])
                    if olds and not action.has_new_spec:
                        outs["spec"] = olds.get("spec")
        rollout_wait.wait_or_roll_back(
            manager,
            news,
            ports,
            handover,
            trial,
            rolls_back=rolls_back,
            was_running=running.was_healthy,
        )
    return outs


@contextmanager
def _deploying(props: RolloutInputs) -> Generator[tuple[Engine, ServiceHandover, Trial | None]]:
    """Waits for the service's image and files, and only then stops its stack or predecessors."""
    _await_image(props)
    with manager_of(props) as manager, renewal.resuming_users(manager, props["spec"]):
        spec = whole_numbers(props["spec"])
        filled_folders.await_releases(manager, spec)
        name, site = props["service"], partial(_site, props)
        volumes = [mount.get("Source", "") for mount in mounts_of(spec)]
        planned = after_rollback.with_undone(manager, props["swarm_id"], spec, props.get(HANDOVER))
        handover = ServiceHandover(manager, name, planned)
        if planned:
            # With `--target`, Pulumi may check no `Compatibility`.
            unfinished.watch(props, planned.get("stops", ()))
        with (
            handover.undone_on_failure(is_wanted=props["takes_back"]),
            taking_part(name, props["swarm_id"], trial_of(props), site, volumes) as trial,
        ):
            if trial:
                handover.is_in_trial = True
                trial.installation.before_old.append(
                    partial(_undo_files, props, trial.installation.site)
                )
            handover.stop_predecessors()
            yield manager, handover, trial


def _own_job(manager: Engine, spec: ServiceSpec, login: str) -> str:
    """Returns the id of a job, and creates it if needed. Raises PhoneError if its name is taken."""
    if not (job_id := look_up(manager, "services", spec["Name"])):
        return create_service(manager, spec, login)
    running = inspect_service(manager, job_id)
    if NAMESPACE_LABEL not in (running["Spec"].get("Labels") or ()):
        raise PhoneError(leftovers.name_taken("services", spec["Name"]))
    if not is_job(running["Spec"]):
        raise PhoneError(becomes_job(spec["Name"]))
    return job_id


def _site(props: RolloutInputs) -> Site:
    hosts = {host.name: host for host in map(Host.from_inputs, trial_of(props).get("hosts", ()))}
    host_cache.remember_all(hosts)
    return Site(hosts=hosts, manager=partial(manager_of, props), echo=echo, show=show)


def _undo_files(props: RolloutInputs, site: Site) -> None:
    for line in mirror_undo.undo(props.get("storage", {}), site.hosts):
        echo_once(line)


def _outputs_of(props: RolloutInputs) -> dict[str, Any]:
    dropped = (CLAIMS, HANDOVER, TRIAL, PREVIEW)
    outputs = {key: value for key, value in props.items() if key not in dropped}
    if rollout_changes.is_forced(props):
        outputs["attempt"] = lab_lock.new_id()
    return outputs


def _job_id(manager: Engine, olds: RolloutOutputs | None, news: RolloutInputs) -> str:
    """Returns the id of a job, or "" for a service. The docker provider cannot create a job."""
    if not news.get("job"):
        return ""
    if olds and olds["spec_digest"] == news["spec_digest"] and not rollout_changes.is_forced(news):
        return olds.get("docker_id", "")
    # A run that was to make it a service may have deleted it.
    return _own_job(manager, labelled(news), news.get("login", ""))


def _observe(
    manager: Engine,
    olds: RolloutOutputs | None,
    news: RolloutInputs,
    service: ServiceObject,
    trial: Trial | None,
) -> Running:
    name, changed = news["service"], changed_keys(whole_numbers(news["spec"]), service["Spec"])
    needs_health = news.get("may_end") if olds else changed
    was_healthy = bool(needs_health) and rollout_wait.was_healthy(manager, service, trial)
    if was_healthy and not olds:
        words = rollout_drift.format_keys(changed)
        echo_once(f"{name}: differs from its file in {words}; updating it")
    has_completed = rollout_changes.is_forced(news) and one_time.has_completed(
        service["Spec"], manager.get("/tasks", filters={"service": [name]})
    )
    return Running(
        service=service,
        can_roll_back=bool(olds or was_healthy)
        and rollout_wait.should_roll_back(manager, news, service, trial),
        was_healthy=was_healthy,
        has_completed=has_completed,
        is_renewed=bool(renewal.wanted(news["spec"])),
    )


def _send(
    manager: Engine,
    props: RolloutInputs,
    spec: ServiceSpec,
    running: ServiceObject,
    handover: ServiceHandover,
    *,
    restarts: bool = False,
) -> bool:
    """Prepares the service's volumes, and sends ``spec``. Returns whether a failure may still roll
    back: the old version must not return once its data has moved, or was renewed."""
    allocation.await_new_networks(manager, spec, running["Spec"], props.get("subnets", {}))
    rollout_wait.await_job_runs(manager, spec, running)
    has_moved = _move_unnamed_data(manager, props, running, restarts=restarts)
    if renewal.renew(manager, spec) or has_moved:
        handover.make_final()
    if not restarts:
        spec = keep_equivalent_parts(spec, running["Spec"])
    if props.get("may_start_first"):
        spec = overlap.with_order(manager, spec, running["Spec"], echo_once, restarts=restarts)
    spec = image_changes.recorded(spec, running["Spec"], lab_lock.run_time())
    login = props.get("login", "")
    resuming.with_free_ports(
        partial(update_service, manager, props["service"], spec, login, restarts=restarts)
    )
    return not handover.is_final


def _await_image(props: RolloutInputs) -> None:
    """Waits for any upload of the service's image to the phones, so that they need not pull it."""
    arrivals.wait_for(image_of(props["spec"]))


def _move_unnamed_data(
    manager: Engine, props: RolloutInputs, running: ServiceObject, *, restarts: bool
) -> bool:
    """Saves the data of a task that the new spec replaces. Returns whether it has stopped the
    service, whose old spec must then not come back: it may lack the new volume."""
    spec = whole_numbers(props["spec"])
    changed = changed_keys(spec, running["Spec"])
    is_replaced = touches(changed, "TaskTemplate") or "ports" in changed or not props["replicas"]
    is_new = EARLY_LABEL in running["Spec"].get("Labels", {}) or image_of(running["Spec"]) == "none"
    has_image = image_record_in(props).get("image")
    if is_new or not has_image:
        return False
    if not (
        is_replaced or restarts or anonymous_volumes.needs_new_slots(manager, running["Spec"], spec)
    ):
        return False
    return anonymous_volumes.carry_over(manager, host_cache.all_hosts(manager), spec, echo_once)


def _record_changed_image(manager: Engine, props: RolloutOutputs) -> None:
    """Adds a manually set image to the phones' lists of the images that used each volume. The
    service is about to be deleted, but its volumes remain, and nothing else records that image."""
    if "spec" in props:
        running = inspect_service(manager, props["service_id"])["Spec"]
        if image_of(running) != image_of(props["spec"]):
            image_records.record_or_warn(manager, host_cache.all_hosts(manager), echo_once)
