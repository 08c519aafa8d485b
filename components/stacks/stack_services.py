"""Creates two resources for each service: an idle ``docker.Service``, and its rollout."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any, cast

import pulumi
import pulumi_docker as docker
from pulumi.output import UNKNOWN

from components.compose import Service, secret_marks
from components.handover.claims import Claims
from components.project import run_options
from components.remote.swarm_objects import ServiceSpec
from components.services.early_start import EarlyStart, EarlyStarts, may_start_early
from components.services.readiness.ports import server_ports
from components.services.readiness.start_order import when_started
from components.services.readiness.startup_dependencies import later_names
from components.services.specs import idle, spec_changes, spec_secrets, updating
from components.services.specs.adoption import idle_service
from components.services.specs.docker_spec import (
    ServiceReferences,
    scheduler_platforms,
    service_spec,
)
from components.services.specs.fingerprints import spec_digest, spec_parts
from components.services.specs.service_args import IGNORED, REPLACING, service_args
from components.services.stack_order import in_dependency_order
from components.storage.folders.last_deployment import image_record, storage_of
from components.storage.gates import Gate
from components.storage.updates import coverage
from components.storage.updates.data_check import Decision
from components.unrecorded.objects import Wanted

from .lost_transforms import watched
from .rollouts import rollout_restarts
from .rollouts.rollout import Rollout
from .rollouts.rollout_args import RolloutArgs
from .stack_images import Images
from .stack_objects import StackObjects
from .stack_scope import StackScope
from .taken_over import adopt_or_create

_Dependency = pulumi.Input[pulumi.Resource]


class StackServices:
    """A stack's services, each after those that it depends on. ``rollouts`` has them by compose
    key. Each waits for the swarm's ``gate`` and the program's ``own_gate``, and one with local data
    also for ``volume_labels``."""

    def __init__(
        self,
        scope: StackScope,
        images: Images,
        objects: StackObjects,
        early: EarlyStarts,
        *,
        gate: Gate | None,
        stateless_gate: Gate | None,
        own_gate: Gate | None,
        volume_labels: Sequence[_Dependency],
    ) -> None:
        self._scope, self._images, self._objects, self._early = scope, images, objects, early
        self._volume_labels = volume_labels
        spec = scope.spec
        self._network_names = {key: network.name for key, network in spec.networks.items()}
        references = {f"{spec.name}_{key}": image for key, image in images.references.items()}
        self._gates = {key: [guard] for key, guard in gate(references).items()} if gate else {}
        own: Mapping[str, _Dependency] = own_gate(references) if own_gate else {}
        self._own_gates = {key: [resource] for key, resource in own.items()}
        late: Mapping[str, _Dependency] = stateless_gate(references) if stateless_gate else {}
        self._stateless_gates = {key: [resource] for key, resource in late.items()}
        self._backed_up = coverage.Coverage.of(spec).names if gate else []
        self._known_secrets = sorted((scope.secret_values | secret_marks.searchable(spec)) - {""})
        self._started: dict[str, _Dependency] = {}
        self._digests: dict[str, pulumi.Output[str]] = {}
        self.rollouts: dict[str, Rollout] = {}
        for service in in_dependency_order(spec.services):
            outside = scope.links.awaited_names(spec.name, service)
            self._deploy(idle.with_needs(service, spec, outside))

    def _deploy(self, service: Service) -> None:
        scope, full = self._scope, self._swarm_name(service)
        needs = self._needs(service)
        gate = [*self._gates.get(full, ()), *self._own_gates.get(full, ())]
        before_tasks = self._stateless_gates.get(full, [])
        # A first `up` replaces no service, and creates the idle ones while the phones join.
        if scope.after is scope.swarm:
            gate += before_tasks
        if full in run_options.current().long_starts.split():
            service = updating.with_long_start_period(service)
        # The docker provider waits for two seconds after it creates a network or a service. So both
        # are created in parallel, and only the rollout attaches the service to its networks.
        after = [*gate, *before_tasks, *needs, *self._objects.networks, self._objects.before_tasks]
        service_id: pulumi.Input[str] = ""
        if not service.mode.endswith("job"):
            early = None if needs else self._early_start(service, before_tasks)
            made, service_id = self._idle_service(service, gate, early)
            after.append(made)
        spec = self._spec(service, self._objects.references)
        self.rollouts[service.name] = rollout = Rollout(
            f"{scope.name}-{service.name}-rollout",
            self._rollout_args(service, service_id, spec),
            pulumi.ResourceOptions(
                parent=scope.parent, depends_on=after, deleted_with=scope.swarm.end
            ),
        )
        scope.links.runs(full, rollout)
        if any(service.name in other.depends_on_started for other in scope.spec.services.values()):
            self._started[service.name] = when_started(
                rollout,
                rollout.drain,
                scope.placeholders.fill_each(spec, service),
                scope.swarm.access,
            )

    def _needs(self, service: Service) -> list[_Dependency]:
        return [
            *self._images.cached(service, self._objects.before_services),
            *(self._volume_labels if service.pinned_volumes or service.pinned_folders else ()),
            *(
                (self._started if needed in service.depends_on_started else self.rollouts)[needed]
                for needed in service.depends_on
            ),
            *self._scope.links.awaited(self._scope.spec.name, service),
        ]

    def _early_start(self, service: Service, after: Sequence[_Dependency]) -> EarlyStart | None:
        if not may_start_early(service):
            return None
        by_name = replace(self._objects.references, networks=self._network_names)
        spec = self._scope.placeholders.fill_each(self._spec(service, by_name), service)
        return self._early.prepare(spec, self._images.login(service), after)

    def _idle_service(
        self, service: Service, gate: Sequence[_Dependency], early: EarlyStart | None
    ) -> tuple[_Dependency, pulumi.Output[str]]:
        """Creates the service without tasks. Returns its resource and its id in Docker."""
        scope, full = self._scope, self._swarm_name(service)
        name = f"{scope.name}-{service.name}"

        def start_early() -> None:
            if early and not scope.succession.is_successor(full) and not self._decision().trial:
                early.begin()

        def create() -> docker.Service:
            opts.aliases = [*scope.succession.aliases("services", full, name)]
            return docker.Service(name, **given, opts=opts)

        opts = scope.docker_options(
            "services",
            full,
            [*self._objects.before_services, *gate],
            start_early,
            ignore_changes=[*IGNORED],
            # A refresh reads what the rollout wrote, which may contain secrets.
            additional_secret_outputs=["taskSpec", "labels"],
            replace_on_changes=[*REPLACING],
            delete_before_replace=True,
            # Its `Drain` deletes it.
            retain_on_delete=True,
        )
        inputs = partial(
            service_args, scope.spec.name, service, self._images.references[service.name]
        )
        given = watched(name, inputs, scope.parent)
        made, docker_id = adopt_or_create(
            scope.adoption,
            create,
            wanted=Wanted.of_service(scope.spec.name, service),
            spec=idle_service(scope.spec.name, service),
            access=scope.swarm.access,
            options=opts,
        )
        return made, docker_id.apply(early.end) if early else docker_id

    def _spec(self, service: Service, references: ServiceReferences) -> ServiceSpec:
        image = self._images.references[service.name]
        platforms = pulumi.Output.from_input(self._images.platforms[service.name])
        return service_spec(service, image, platforms.apply(scheduler_platforms), references)

    def _rollout_args(
        self, service: Service, service_id: pulumi.Input[str], spec: ServiceSpec
    ) -> RolloutArgs:
        scope, references = self._scope, self._objects.references
        # With its secret files, so that their values are hidden in the service's log.
        files = [scope.spec.secrets[secret.source] for secret in service.secrets]
        secrets = scope.placeholders.known(self._known_secrets, (service, files))
        # The variables, the image and the names of secrets may be known only later.
        filled = scope.placeholders.fill(service)
        contents = [
            *(references.secrets[secret.source][1] for secret in service.secrets),
            *(references.configs[config.source][1] for config in service.configs),
        ]
        resolved = pulumi.Output.all(filled, self._images.references[service.name], *contents)
        networks = [scope.spec.networks[attachment.network] for attachment in service.attachments]
        digest = resolved.apply(
            lambda values: spec_digest(replace(values[0], image=values[1]), values[2:])
        )
        self._digests[service.name] = digest
        restarting = {
            f"{scope.spec.name}_{key}": self._digests[key]
            for key in rollout_restarts.dependencies(service, scope.spec)
        }
        return RolloutArgs.of(
            service,
            service=self._swarm_name(service),
            service_id=service_id,
            spec=spec,
            fill=partial(scope.placeholders.fill_each, source=service),
            late_texts=self._late_texts(service),
            file_digest=digest,
            restart_inputs=rollout_restarts.inputs(restarting),
            parts=pulumi.Output.all(filled, *contents).apply(
                lambda values: spec_parts(values[0], values[1:], scope.secret_values)
            ),
            until_done=any(
                service.name in other.depends_on_done for other in scope.spec.services.values()
            ),
            login=self._images.login(service),
            access=scope.swarm.access,
            trial=self._trial(service),
            backed_up=self._backed_up,
            is_sidecar=coverage.is_sidecar(service),
            needs=[f"{scope.spec.name}_{key}" for key in service.depends_on],
            later_names=later_names(service, scope.spec) if server_ports(service) else (),
            subnets={network.name: network.subnets for network in networks if network.subnets},
            storage=self._storage(service),
            image_volumes=self._image_volumes(service),
            image_name=self._images.shown_name(service),
            legend=spec_changes.legend(
                service,
                references,
                self._network_names,
                scope.secret_values,
                scope.spec.secret_places,
            ),
            known_secrets=secrets,
            claims=Claims.of_service(service, scope.spec),
            handover=scope.succession.handover(self._swarm_name(service)),
            predecessors=scope.succession.predecessors(self._swarm_name(service)),
            moved=partial(scope.succession.moved, self._swarm_name(service), scope.parent),
        )

    def _late_texts(self, service: Service) -> dict[str, str]:
        placeholders = self._scope.placeholders
        if not placeholders.used_in(service):
            return {}
        plain = service_spec(service, "", [], replace(self._objects.references, conceal=str))
        return {
            path: placeholders.with_mask(text, spec_changes.NOT_KNOWN_YET)
            for path, text in spec_secrets.texts(plain)
            if placeholders.used_in(text)
        }

    def _storage(self, service: Service) -> pulumi.Input[dict[str, Any]] | None:
        scope = self._scope
        if not service.as_compose:
            return None
        if pulumi.runtime.is_dry_run():
            # Only the phones know the folders' roles, and a saved plan must allow any answer.
            return cast("Any", UNKNOWN)
        passed = pulumi.Output.from_input([*self._gates.get(self._swarm_name(service), ())])
        folders = scope.swarm.storage.gates.folders
        return passed.apply(
            lambda _: storage_of(scope.spec, service.name, folders.roles, folders.edits)
        )

    def _trial(self, service: Service) -> pulumi.Input[dict[str, Any] | None]:
        """Returns the service's ``TrialProps``, if it has a part in an update."""
        name = self._swarm_name(service)
        if name not in self._gates:
            return None
        if pulumi.runtime.is_dry_run():
            # Only the phones know, and a saved plan must allow any answer.
            return cast("Any", UNKNOWN)

        def when_passed(_: object) -> dict[str, Any] | None:
            decision, props = self._decision(), dict[str, Any]()
            if decision.trial:
                props["plan"] = decision.trial.dump()
                props["hosts"] = [host.to_inputs() for host in decision.hosts]
                props["logins"] = {
                    self._swarm_name(peer): self._images.login(peer)
                    for peer in self._scope.spec.services.values()
                }
            # An image's name may contain a secret, too. `up --plan` refuses a wholly secret input.
            props = {key: pulumi.Output.secret(value) for key, value in props.items()}
            return props | {"is_forced": True} if name in decision.forced else props or None

        return pulumi.Output.from_input([*self._gates[name]]).apply(when_passed)

    def _decision(self) -> Decision:
        """Returns the gate's decision about the stack, once that has passed."""
        if not self._gates:
            return Decision()
        return self._scope.swarm.storage.gates.decisions.get(self._scope.spec.name, Decision())

    def _image_volumes(self, service: Service) -> dict[str, Any] | None:
        volumes = self._scope.spec.image_volumes.get(service.name)
        if service.as_compose or volumes is None:
            return None
        # Only `up` is sure to read the image, and a saved plan must allow any answer.
        return cast("Any", UNKNOWN) if pulumi.runtime.is_dry_run() else image_record(volumes)

    def _swarm_name(self, service: Service) -> str:
        return f"{self._scope.spec.name}_{service.name}"
