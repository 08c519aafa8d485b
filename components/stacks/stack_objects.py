"""Creates the networks, secrets and configs of a stack."""

import base64
from dataclasses import replace
from functools import partial
from operator import itemgetter
from typing import Any, Literal

import pulumi
import pulumi_docker as docker

from components.compose import Content, Network, StackSpec
from components.compose.identifiers import MARK_LABEL
from components.services.early_start import EarlyStarts
from components.services.specs import marks
from components.services.specs.adoption import network_spec
from components.services.specs.docker_spec import ServiceReferences
from components.services.specs.fingerprints import content_name, fingerprint, network_suffix
from components.state import retired
from components.unrecorded.objects import Wanted

from .existing import Adoption
from .stack_checks import StackChecks
from .stack_scope import StackScope
from .taken_over import adopt_or_create
from .templated_content import TemplatedContent

Kind = Literal["secrets", "configs"]
CreatedObjects = dict[tuple[str, str], tuple[pulumi.Input[str], pulumi.Input[str]]]


class StackObjects:
    """The networks, secrets and configs of one stack, which are created after ``checks``.

    ``references`` has their ids and names for the services' specs. ``before_services`` must exist
    before a service is created, and ``networks`` and ``before_tasks`` only before its rollout.
    """

    def __init__(self, scope: StackScope, checks: StackChecks, early: EarlyStarts) -> None:
        self._scope, self._checks, self._early = scope, checks.resources, early
        spec, self._access, self._conceal = scope.spec, scope.swarm.access, scope.conceal
        self.networks: list[pulumi.Input[pulumi.Resource]] = []
        self.before_services: list[pulumi.Input[pulumi.Resource]] = [*checks.resources]
        self.before_tasks = checks.before_tasks
        made = self._create(scope.name, spec)
        self.before_services += scope.links.offer(
            scope.name, spec, parent=scope.parent, swarm=scope.swarm, made=made
        )
        known = made | {
            key: (external.docker_id, external.id) for key, external in checks.externals.items()
        }
        self.references = ServiceReferences(
            stack=spec.name,
            networks={key: known["networks", key][0] for key in spec.networks},
            secrets={key: known["secrets", key] for key in spec.secrets},
            configs={key: known["configs", key] for key in spec.configs},
            conceal=scope.conceal,
        )
        early.watch_networks(self.references.networks)

    def _create(self, name: str, spec: StackSpec) -> CreatedObjects:
        """Returns each object's Docker id and name in Swarm, by its kind and compose key."""
        made: CreatedObjects = {}
        for key, network in spec.networks.items():
            if not network.external:
                made["networks", key] = self._network(f"{name}-{key}", network)
        for kind in ("secrets", "configs"):
            contents = spec.secrets if kind == "secrets" else spec.configs
            for key, content in contents.items():
                if not content.external:
                    resource_name = f"{name}-{key}-{kind.removesuffix('s')}"
                    made[kind, key] = self._content(resource_name, kind, content)
        return made

    def _options(
        self, kind: str, name: str, docker_name: str, **more: Any
    ) -> pulumi.ResourceOptions:
        cleared = partial(self._early.clear_network, name) if kind == "networks" else None
        if self._scope.links.is_retained(kind, name):
            more["retain_on_delete"] = True
        return self._scope.docker_options(kind, docker_name, self._checks, cleared, **more)

    def _network(self, name: str, network: Network) -> tuple[pulumi.Input[str], pulumi.Input[str]]:
        succession = self._scope.succession
        opts = self._options(
            "networks",
            network.name,
            network.name,
            first=partial(succession.clear_for, network),
            # Swarm adds an option and a gateway, and reports no drivers until it has allocated the
            # network. The provider would plan to replace it. An edit changes the resource's name.
            # A network of an older release has no mark.
            ignore_changes=["options", "ipamConfigs", "driver", "ipamDriver", "labels"],
        )
        # Not in the hook, which would keep one of Pulumi's workers from the steps that it awaits.
        allowed = pulumi.Output.from_input(succession.when_allowed(network, self._checks[-1]))
        opts.depends_on = [*self._checks[:-1], allowed]
        wanted = Wanted.of_network(self._scope.spec.name, network)
        made, docker_id = adopt_or_create(
            self._scope.adoption.apply(partial(self._for_network, wanted, network)),
            lambda: self._new_network(name, network, opts),
            wanted=wanted,
            spec=network_spec(network, self._conceal),
            access=self._access,
            options=opts,
            naming=partial(succession.network_name, network),
        )
        self.networks.append(made)
        return docker_id.apply(partial(succession.when_cleared, network)), network.name

    def _for_network(self, wanted: Wanted, network: Network, decided: Adoption) -> Adoption:
        """Returns the decision for a network. The state may have others with the same name, and
        only the docker provider's resource has the hook that deletes a predecessor first."""
        succession, key = self._scope.succession, (wanted.kind, wanted.name)
        # A missing network counts as a predecessor.
        decided = replace(decided, missing={})
        if current := succession.current_network(network):
            # A network that was adopted in an earlier swarm is not among the recorded ones.
            is_known = key in decided.recorded or decided.is_taken_over
            return replace(decided, recorded={key: current.is_adopted and is_known})
        if succession.has_predecessor(network) and not decided.verdict.adoptable(wanted):
            return replace(decided, recorded={key: False})
        return replace(decided, recorded={})

    def _new_network(
        self, stem: str, network: Network, opts: pulumi.ResourceOptions
    ) -> docker.Network:
        suffix, labels = network_suffix(network), network_spec(network, self._conceal)["Labels"]
        full, aliases = self._scope.succession.network_name(network, stem, suffix)
        opts.aliases = [*aliases]
        return docker.Network(
            full,
            name=network.name,
            driver=network.driver,
            attachable=network.attachable,
            internal=network.internal,
            labels=[
                docker.NetworkLabelArgs(label=label, value=labels[label])
                for label in sorted(labels)
            ],
            options={key: self._conceal(value) for key, value in network.options.items()} or None,
            ipam_configs=[docker.NetworkIpamConfigArgs(subnet=subnet) for subnet in network.subnets]
            or None,
            ipam_driver=network.ipam_driver,
            opts=opts,
        )

    def _content(
        self, name: str, kind: Kind, content: Content
    ) -> tuple[pulumi.Input[str], pulumi.Input[str]]:
        if self._scope.placeholders.used_in(content):
            # The resource's name has a hash of the content.
            known = pulumi.Output.from_input(self._scope.placeholders.resolve(content))
            late = known.apply(partial(self._known_content, name, kind))
            made, docker_id, full = (late.apply(itemgetter(at)) for at in range(3))
        else:
            made, docker_id, full = self._known_content(name, kind, content)
        # A service must be deleted before the objects that it uses, and the docker provider cannot
        # infer that dependency.
        self.before_services.append(made)
        return docker_id, full

    def _known_content(
        self, name: str, kind: Kind, content: Content
    ) -> tuple[pulumi.Output[Any], pulumi.Output[str], str]:
        driver, succession = content.template_driver, self._scope.succession
        name = f"{name}-templated" if driver else name
        wanted = Wanted.of_content(self._scope.spec.name, kind, content)
        self._scope.swarm.inventory.resolve(wanted)
        opts = self._options(
            kind,
            content.name,
            content_name(content),
            delete_before_replace=False,
            aliases=[retired.content_alias(name)],
            # The resource's name has a hash of all labels but the stack's, which `relabel` sets.
            ignore_changes=["labels"],
        )
        spec: dict[str, Any] = {
            "Name": content_name(content),
            "Labels": {key: self._conceal(value) for key, value in sorted(content.labels.items())}
            | {MARK_LABEL: marks.of_content(content)},
            "Data": pulumi.Output.secret(base64.b64encode(content.data or b"").decode()),
            **({"Templating": {"Name": driver}} if driver else {}),
        }

        def create() -> pulumi.CustomResource:
            full = f"{name}-{fingerprint(content)}"
            opts.aliases = [*(opts.aliases or ()), *succession.aliases(kind, spec["Name"], full)]
            if driver:
                # A dynamic resource cannot use the docker provider.
                opts.provider = None
                return TemplatedContent(full, kind=kind, spec=spec, access=self._access, opts=opts)
            return (docker.Secret if kind == "secrets" else docker.ServiceConfig)(
                full,
                name=spec["Name"],
                data=spec["Data"],
                labels=[{"label": key, "value": value} for key, value in spec["Labels"].items()],
                opts=opts,
            )

        made, docker_id = adopt_or_create(
            self._scope.adoption,
            create,
            wanted=wanted,
            spec=spec,
            access=self._access,
            options=opts,
        )
        docker_id = docker_id.apply(partial(succession.relabel, kind, spec["Name"]))
        return made, docker_id, content_name(content)
