"""Follows Pulumi's aliases from one preview's resources to those of another. Does no I/O.

https://github.com/pulumi/pulumi/blob/v3.259.0/pkg/resource/deploy/step_generator.go has the rules
(``generateAliases``).
"""

from collections.abc import Iterator, Mapping, Sequence

from cloudlet.pulumi_run.events import EngineStep, Props, name_of

Steps = Mapping[str, EngineStep]


def old_urns(olds: Steps, news: Steps, aliases: Mapping[str, Sequence[Props]]) -> dict[str, str]:
    """Returns the old URN of each resource that stays, by its new one. Parents must come first."""
    old_by_new: dict[str, str] = {}
    for urn, step in news.items():
        former = [urn] if urn in olds else _former(step, aliases.get(urn, ()), old_by_new)
        if old := next((candidate for candidate in former if candidate in olds), None):
            old_by_new[urn] = old
    return old_by_new


def _former(
    step: EngineStep, aliases: Sequence[Props], old_by_new: Mapping[str, str]
) -> Iterator[str]:
    def urn(parent: str, name: str, type_: str = step.type) -> str:
        path = parent.split("::")[2] if parent else "pulumi:pulumi:Stack"
        types = f"{path}${type_}".removeprefix("pulumi:pulumi:Stack$")
        return "::".join([*step.urn.split("::")[:2], types, name])

    def renamed(kind: str) -> list[tuple[str, str]]:
        return [urns for urns in old_by_new.items() if f"cloudlet:index:{kind}::" in urns[0]]

    before = old_by_new.get(step.parent, step.parent)
    for alias in aliases:
        parent = (
            "" if alias["NoParent"] else old_by_new.get(alias["Parent"], alias["Parent"]) or before
        )
        yield alias["URN"] or urn(parent, alias["Name"] or step.name, alias["Type"] or step.type)
    rest = step.name.removeprefix(name_of(step.parent))
    yield urn(before, step.name if rest == step.name else name_of(before) + rest)
    # The program takes these aliases from the state, which both previews lack.
    if step.kind == "Membership":
        for new, old in renamed("Phone"):
            if rest == f"-{name_of(new)}":
                yield urn(before, f"{name_of(before)}-{name_of(old)}")
    if step.kind in ("Volumes", "VolumeLabels", "FolderLabels"):
        for new, old in renamed("Swarm"):
            suffix = step.name.removeprefix(name_of(new))
            yield old.replace("cloudlet:index:Swarm", step.type) + suffix
