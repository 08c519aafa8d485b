"""A service, network, secret or config that Docker had before the Pulumi state had it.

The docker provider cannot import these; components/stacks/README.md explains why. So
this resource replaces that provider: it adopts the existing object, or creates it.
"""

from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any

import pulumi
from pulumi.dynamic import CreateResult, DiffResult, Resource
from pulumi.output import UNKNOWN

from components.base.errors import CloudletError
from components.compose.identifiers import MARK_LABEL, NAMESPACE_LABEL
from components.compose.units import whole_numbers
from components.dynamic import echo
from components.pulumi_compat import without_source_positions
from components.remote.swarm_api import Access, manager_of
from components.services import leftovers
from components.services.specs.adoption import can_adopt
from components.unrecorded import sweep
from components.unrecorded.objects import Wanted

from .lost_transforms import is_transformed
from .templated_content import SpecProps, TemplatedContentProvider

if TYPE_CHECKING:
    from .existing import Adoption

# The inputs to which the docker provider's `check` adds defaults, or its list of them.
_WITH_DEFAULTS = ("labels", "mode", "task_spec", "ipam_driver", "ipam_configs")
# The input with the id of an object that the state has, and the swarm lacks.
_MISSING_ID = "missing_id"

# Returns a resource's name and aliases, from the stem and the suffix of its usual name.
Naming = Callable[[str, str], tuple[str, list[str]]]


def _usual_name(stem: str, suffix: str) -> tuple[str, list[str]]:
    return stem + suffix, []


class TakenOverProvider(TemplatedContentProvider):
    """Adopts or creates a service, network, secret or config, but never updates one. A changed
    secret or config gets a new name and resource, and a service is updated by its rollout."""

    def diff(self, _id: str, _olds: SpecProps, _news: SpecProps) -> DiffResult:
        if _news.get(_MISSING_ID) == _id:
            return DiffResult(changes=True, replaces=[_MISSING_ID])
        old, new = _olds["spec"], _news["spec"]
        # With a mark in the state, new settings get a new resource instead.
        if _news["kind"] == "networks" and _unmarked(old) != _unmarked(new):
            raise CloudletError(
                f"the network {_news['name']} has new settings, but Swarm cannot change a network; "
                "write a different `name:` for it in the compose file"
            )
        # Swarm cannot change a service's mode in place.
        is_new = _news["kind"] == "services" and old["Mode"].keys() != new["Mode"].keys()
        return DiffResult(
            changes=is_new, replaces=["spec"] if is_new else [], delete_before_replace=True
        )

    def create(self, props: SpecProps) -> CreateResult:
        kind, spec = props["kind"], whole_numbers(props["spec"])
        with manager_of(props) as manager:
            for item in manager.get(f"/{kind}", filters={"name": [props["name"]]}):
                if can_adopt(kind, item, spec):
                    sweep.keep(_id_of(item))
                    return CreateResult(_id_of(item), dict(props))
            leftovers.clear(manager, kind, props["name"], spec["Labels"][NAMESPACE_LABEL])
            return CreateResult(_id_of(manager.post(f"/{kind}/create", spec)), dict(props))

    def delete(self, _id: str, _props: SpecProps) -> None:
        with manager_of(_props) as manager:
            kind, name = _props["kind"], _props["name"]
            if not leftovers.delete_if_unused(manager, kind, _id):
                noun = kind.removesuffix("s")
                echo(f"The {noun} {name} stays in the swarm, because a service uses it")


class TakenOver(Resource, module="cloudlet", name="TakenOver"):
    """An adopted or newly created service, network, secret or config. ``id`` is its id in Docker.
    ``options`` are those that the docker provider's resource would get."""

    def __init__(
        self,
        *,
        kind: str,
        spec: Mapping[str, Any],
        access: Access,
        options: pulumi.ResourceOptions,
        naming: Naming = _usual_name,
        missing_id: str | None = None,
    ) -> None:
        inputs = {"kind": kind, "name": spec["Name"], "spec": pulumi.Output.secret(spec)}
        inputs |= {"mark": spec["Labels"][MARK_LABEL], _MISSING_ID: missing_id}
        if kind == "networks" and spec["Driver"] == "overlay":
            # The program cannot read these from the encrypted spec.
            inputs["subnets"] = [pool["Subnet"] for pool in spec["IPAM"]["Config"]] or None
        # Named after the object in Docker, not after its key in the compose file. Otherwise a
        # renamed key would give two resources the same object.
        name, aliases = naming(spec["Name"], f"-{kind.removesuffix('s')}")
        super().__init__(
            TakenOverProvider(),
            name,
            {**inputs, **access.to_inputs()},
            pulumi.ResourceOptions(
                aliases=aliases,
                parent=options.parent,
                depends_on=options.depends_on,
                deleted_with=options.deleted_with,
                retain_on_delete=options.retain_on_delete,
            ),
        )


def adopt_or_create(
    adoption: pulumi.Output[Adoption],
    provided: Callable[[], pulumi.CustomResource],
    *,
    wanted: Wanted,
    spec: Mapping[str, Any],
    access: Access,
    options: pulumi.ResourceOptions,
    naming: Naming = _usual_name,
) -> tuple[pulumi.Output[Any], pulumi.Output[str]]:
    """Returns the Pulumi resource and Docker id of a service, network, secret or config. Adopts the
    object if ``adoption`` says so; otherwise ``provided`` creates it."""

    def make(decided: Adoption) -> pulumi.CustomResource:
        # A user's transform would fail on inputs that are unknown only for this reason.
        if decided.is_swarm_unknown and not is_transformed(options.parent):
            options.transformations = [*(options.transformations or ()), _with_unknown_defaults]
        with without_source_positions():
            if not decided.adopts(wanted):
                return provided()
            is_known = decided.is_taken_over or (wanted.kind, wanted.name) in decided.recorded
            if not is_known and (found := decided.verdict.adoptable(wanted)):
                pulumi.info(f"{wanted.stack}: adopting {found}, which Pulumi's state lacks")
            if missing_id := decided.missing_id(wanted):
                noun = wanted.kind.removesuffix("s")
                pulumi.info(f"{wanted.stack}: the {noun} {wanted.name} is gone; creating it again")
            return TakenOver(
                kind=wanted.kind,
                spec=spec,
                access=access,
                options=options,
                naming=naming,
                missing_id=missing_id,
            )

    made = adoption.apply(make)
    return made, made.apply(lambda resource: resource.id)


def _with_unknown_defaults(
    args: pulumi.ResourceTransformationArgs,
) -> pulumi.ResourceTransformationResult:
    """Lets the saved plan of a new swarm accept the defaults that the docker provider adds in `up`.
    A preview lacks them, because Pulumi does not call a provider whose configuration is unknown."""
    props: dict[str, Any] = {**args.props, "__defaults": UNKNOWN}
    for key in props.keys() & _WITH_DEFAULTS:
        # The output keeps the value's dependencies, which the plan also compares.
        props[key] = pulumi.Output.from_input(props[key]).apply(lambda _: UNKNOWN)
    return pulumi.ResourceTransformationResult(props, args.opts)


def _id_of(item: Mapping[str, Any]) -> str:
    return item.get("ID") or item["Id"]


def _unmarked(spec: Mapping[str, Any]) -> dict[str, Any]:
    return {**spec, "Labels": spec["Labels"] | {MARK_LABEL: ""}}
