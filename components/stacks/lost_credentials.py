"""Keeps a deployed service from losing an optional credential, as on a computer without .env."""

from collections.abc import Iterable

from components.compose import StackSpec
from components.compose.report import VARIABLE_PLACES, as_secret, one_line
from components.storage.folders.last_deployment import LastDeployment


def problems(specs: Iterable[StackSpec], last: LastDeployment) -> list[str]:
    """Returns an error for each unset variable that had a value in the ``last`` deployment."""
    return [
        one_line(
            f"stacks.{spec.name}: services.{key}: variable {variable} is not defined, {loss}; "
            f"write it {VARIABLE_PLACES}, or {as_secret(variable)}. If it may be empty, write "
            f"${{{variable}:-}}"
        )
        for spec in specs
        for key, optional in spec.optional_credentials.items()
        for name, variable in optional.items()
        if (loss := _loss(spec, key, name, last))
    ]


def _loss(spec: StackSpec, key: str, name: str, last: LastDeployment) -> str:
    service = f"{spec.name}_{key}"
    if service not in last.services:
        return ""
    if (lines := last.environments().get(service)) is None:
        return (
            f"and the service may have been deployed with a {name}, but Pulumi's state cannot be "
            "decrypted without the passphrase in PULUMI_CONFIG_PASSPHRASE"
        )
    old = next((line.partition("=")[2] for line in lines if line.startswith(f"{name}=")), "")
    if old in ("", spec.services[key].environment.get(name)):
        return ""
    return f"so the service would lose the {name} with which it is deployed"
