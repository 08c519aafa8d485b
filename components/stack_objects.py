"""Makes the networks, secrets and configs of a stack."""

from __future__ import annotations

import base64
from collections.abc import Callable, Sequence
from typing import Literal, cast

import pulumi
import pulumi_docker as docker

from .compose import Content, Network, StackSpec
from .kept_network import KeptNetwork
from .remote.swarm_api import Access
from .services.fingerprints import content_name, fingerprint, network_mark
from .services.service_args import Conceal
from .templated_content import TemplatedContent, TemplatedContentArgs

Made = dict[tuple[str, str], tuple[pulumi.Input[str], pulumi.Input[str]]]


class StackObjects:
    """``made`` has Docker's id and the name of each object, by kind and key in the file.

    ``options`` returns the resource options for a kind, a name in the file and a name in the swarm.
    """

    def __init__(
        self,
        name: str,
        spec: StackSpec,
        *,
        access: Access,
        conceal: Conceal,
        options: Callable[..., pulumi.ResourceOptions],
    ) -> None:
        self._access, self._conceal, self._options = access, conceal, options
        self._stack = spec.name
        self.networks: list[pulumi.Resource] = []
        self.contents: list[pulumi.Resource] = []
        self.made: Made = {}
        for key, network in spec.networks.items():
            if not network.external:
                self.made["networks", key] = self._network(f"{name}-{key}", network)
        for key, content in spec.secrets.items():
            if not content.external:
                self.made["secrets", key] = self._content(
                    f"{name}-{key}-secret", "secrets", content
                )
        for key, content in spec.configs.items():
            if not content.external:
                self.made["configs", key] = self._content(
                    f"{name}-{key}-config", "configs", content
                )

    def _network(self, name: str, network: Network) -> tuple[pulumi.Input[str], pulumi.Input[str]]:
        full = f"{name}{network_mark(network)}"
        # Swarm adds an option and a gateway. The provider would plan to remove them.
        opts = self._options(
            "networks", network.name, network.name, ignore_changes=["options", "ipamConfigs"]
        )
        if opts.retain_on_delete:
            self._take_over(full, network, opts)
        made = docker.Network(
            full,
            name=network.name,
            driver=network.driver,
            attachable=network.attachable,
            internal=network.internal,
            labels=[
                docker.NetworkLabelArgs(label=label, value=self._conceal(value))
                for label, value in sorted(network.labels.items())
            ],
            options={key: self._conceal(value) for key, value in network.options.items()} or None,
            ipam_configs=[docker.NetworkIpamConfigArgs(subnet=subnet) for subnet in network.subnets]
            or None,
            ipam_driver=network.ipam_driver,
            opts=opts,
        )
        self.networks.append(made)
        return made.id, made.name

    def _take_over(self, name: str, network: Network, opts: pulumi.ResourceOptions) -> None:
        """Uses the old network again if other stacks kept it while this stack was out of the
        lab."""
        before = [*cast("Sequence[pulumi.Resource]", opts.depends_on or [])]
        kept = KeptNetwork(
            f"{name}-kept",
            stack=self._stack,
            network=network,
            conceal=self._conceal,
            access=self._access,
            opts=pulumi.ResourceOptions(
                parent=opts.parent, depends_on=before, deleted_with=opts.deleted_with
            ),
        )
        opts.depends_on = [*before, kept]
        opts.transforms = [kept.take_over()]

    def _content(
        self, name: str, kind: Literal["secrets", "configs"], content: Content
    ) -> tuple[pulumi.Input[str], str]:
        if content.template_driver:
            return self._templated(name, kind, content)
        made = (docker.Secret if kind == "secrets" else docker.ServiceConfig)(
            f"{name}-{fingerprint(content)}",
            name=content_name(content),
            data=_encoded(content),
            labels=[
                {"label": label, "value": value} for label, value in self._labels(content).items()
            ],
            opts=self._options_of(kind, content, name),
        )
        self.contents.append(made)
        return made.id, content_name(content)

    def _templated(
        self, name: str, kind: Literal["secrets", "configs"], content: Content
    ) -> tuple[pulumi.Input[str], str]:
        args = TemplatedContentArgs(
            kind=kind,
            name=content_name(content),
            data=_encoded(content),
            labels=self._labels(content),
            driver=content.template_driver,
            access=self._access,
        )
        opts = self._options_of(kind, content, f"{name}-templated")
        # The docker provider is only for its own resources.
        opts.provider = None
        made = TemplatedContent(f"{name}-templated-{fingerprint(content)}", args, opts)
        self.contents.append(made)
        return made.id, args.name

    def _labels(self, content: Content) -> dict[str, pulumi.Input[str]]:
        return {label: self._conceal(value) for label, value in sorted(content.labels.items())}

    def _options_of(self, kind: str, content: Content, alias: str) -> pulumi.ResourceOptions:
        """``alias`` is the resource's name without a fingerprint, as older states have it."""
        return self._options(
            kind,
            content.name,
            content_name(content),
            delete_before_replace=False,
            aliases=[pulumi.Alias(name=alias)],
        )


def _encoded(content: Content) -> pulumi.Output[str]:
    return pulumi.Output.secret(base64.b64encode(content.data or b"").decode())
