"""Fails in the preview if a secret or config has new content under the same fixed name.

Swarm cannot change a secret or config, so new content needs a new object with another name. This
resource only checks.
"""

from collections.abc import Mapping
from typing import Any, TypedDict

import pulumi
from pulumi.dynamic import CheckResult, CreateResult, Resource, UpdateResult

from components.base.errors import CloudletError
from components.compose import Content, StackSpec
from components.dynamic import Provider
from components.handover.name_plan import new_content
from components.services.specs.fingerprints import fingerprint


class _ContentProps(TypedDict):
    key: str  # its key path in the compose file
    fingerprint: str


class _Props(TypedDict):
    stack: str
    contents: dict[str, _ContentProps]  # by kind and name in the swarm


class FixedNamesProvider(Provider):
    """Rejects new content under a fixed name in ``check``, which also runs in a preview."""

    updates = ("contents",)
    changes_lab = False

    def check(self, _olds: dict[str, Any], news: _Props) -> CheckResult:
        if lines := problems(_olds, news):
            raise CloudletError("\n".join(lines))
        return CheckResult(dict(news), [])

    def create(self, props: _Props) -> CreateResult:
        return CreateResult(props["stack"], dict(props))

    def update(self, _id: str, _olds: _Props, _news: _Props) -> UpdateResult:
        return UpdateResult(dict(_news))


class FixedNames(Resource, module="cloudlet", name="FixedNames"):
    """Blocks dependent resources if a secret or config with a fixed ``name:`` has changed."""

    def __init__(
        self, name: str, *, spec: StackSpec, opts: pulumi.ResourceOptions | None = None
    ) -> None:
        super().__init__(
            FixedNamesProvider(), name, {"stack": spec.name, "contents": fixed_contents(spec)}, opts
        )


def fixed_contents(spec: StackSpec) -> dict[str, _ContentProps]:
    """Returns the content hash of each secret and config that has an explicit ``name:``."""
    kinds: dict[str, Mapping[str, Content]] = {"secrets": spec.secrets, "configs": spec.configs}
    return {
        f"{kind}/{content.name}": {"key": f"{kind}.{key}", "fingerprint": fingerprint(content)}
        for kind, contents in kinds.items()
        for key, content in contents.items()
        if content.pinned_name and not content.external
    }


def problems(olds: Mapping[str, Any], news: Mapping[str, Any]) -> list[str]:
    """Returns an error for each new content under an old name, from the resource's inputs."""
    before: dict[str, _ContentProps] = olds.get("contents", {})
    return [
        new_content(news["stack"], content["key"], name.partition("/")[2])
        for name, content in news["contents"].items()
        if name in before and before[name]["fingerprint"] != content["fingerprint"]
    ]
