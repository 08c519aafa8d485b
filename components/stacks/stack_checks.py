"""Creates the resources that must succeed before anything of a stack changes."""

import pulumi

from components.compose import StackSpec
from components.handover.network_plan import ENDANGERED
from components.handover.unfinished import WATCH
from components.unrecorded.ledger import LEDGER

from . import notes
from .compatibility import Compatibility, encrypted_network
from .fixed_names import FixedNames, fixed_contents
from .stack_images import Images
from .stack_scope import StackScope


class StackChecks:
    """Checks that a stack's external objects exist, and that its images suit the phones.

    ``externals`` has those objects by kind and compose key, and ``resources`` has all checks.
    ``before_tasks`` follows the whole swarm, and must exist before a task pulls an image.
    """

    def __init__(self, scope: StackScope, images: Images) -> None:
        self.externals = scope.links.externals(
            scope.name, scope.spec, parent=scope.parent, swarm=scope.swarm
        )
        self.before_tasks = images.cleanup()
        self.resources: list[pulumi.Resource] = [
            *self.externals.values(),
            *_fixed_names(scope),
            *images.locked(),
            *([self.before_tasks] if scope.after is scope.swarm else []),
            _compatibility(scope, images),
        ]


def _fixed_names(scope: StackScope) -> list[FixedNames]:
    if not fixed_contents(scope.spec):
        return []
    opts = pulumi.ResourceOptions(parent=scope.parent)
    return [FixedNames(f"{scope.name}-fixed-names", spec=scope.spec, opts=opts)]


def _compatibility(scope: StackScope, images: Images) -> Compatibility:
    spec, after = scope.spec, scope.swarm.storage.gates.after_removals(scope.after)
    return Compatibility(
        f"{scope.name}-compatibility",
        stack=spec.name,
        swarm_id=scope.swarm.access.swarm_id,
        services={
            key: {
                "image": scope.text(service.image),
                "platforms": images.platforms[key],
                "constraints": list(service.placement.constraints),
                "built": service.build is not None,
                **({"same_word_size": True} if key in spec.same_word_size else {}),
                **({"no_new_privileges": True} if service.no_new_privileges else {}),
                **encrypted_network(service, spec),
            }
            for key, service in spec.services.items()
        },
        noted=notes.print_if_new(spec, scope.placeholders),
        records={
            "contents": _defined_contents(spec) or None,
            ENDANGERED: scope.succession.endangered_networks(),
            LEDGER: scope.swarm.inventory.ledger(spec.name),
            WATCH: scope.succession.watch(),
        },
        nodes=scope.swarm.nodes,
        opts=pulumi.ResourceOptions(parent=scope.parent, depends_on=[after]),
    )


def _defined_contents(spec: StackSpec) -> list[str]:
    return [
        f"{kind}/{content.name}"
        for kind, contents in (("secrets", spec.secrets), ("configs", spec.configs))
        for content in contents.values()
        if not content.external
    ]
