"""Keeps passwords that anyone can decrypt from protecting more than simulated phones."""

import os
from collections.abc import Collection, Iterator, Mapping
from pathlib import Path

from components import config
from components.config.names import Target
from components.names import hostnames
from components.project import lab_key, public_passphrase, stack_settings
from components.project.hints import hint
from components.project.run_log import CONFIG_FILE
from components.project.selection import SIMULATED_NETWORKS, is_simulated


def check(lab: config.LabConfig, root: Path, deployed: Collection[str]) -> None:
    """Raises ConfigError if the lab has the public passphrase, and a stack's own secrets or a
    hostname's login would face other computers. ``deployed`` names the services of the last `up`.
    """
    # Pulumi has verified the passphrase before it started the program.
    if public_passphrase.has_made_up_secrets() or not public_passphrase.is_in(os.environ):
        return
    file = Path(os.environ.get(CONFIG_FILE) or stack_settings.file_of(root, lab.name))
    exposed = ", ".join(_exposed(lab, deployed))
    if not exposed or lab_key.read(file).provider != "passphrase":
        return
    advice = (
        f"run `{hint('passphrase', change=True, stack=lab.name)}`, and then replace them with "
        f"`{hint('secret', set='<name>', stack=lab.name)}`"
    )
    if is_simulated(lab.name):
        advice = f"use a lab of your own, which `{hint('new-lab', name='<lab>')}` writes"
    problem = (
        f"{file.name} has the public passphrase, so anyone with the file can read {exposed}. They "
        f"must protect no real phone and no public hostname; {advice}"
    )
    raise config.ConfigError([problem])


def _exposed(lab: config.LabConfig, deployed: Collection[str]) -> Iterator[str]:
    """Yields the name of each password that is refused."""
    names: Mapping[str, Target] = lab.names.targets if lab.names else {}
    addresses = (phone.address for phone in lab.phones.values())
    has_real_phone = not all(address.startswith(SIMULATED_NETWORKS) for address in addresses)

    def is_exposed(*, is_public: bool, runs: bool) -> bool:
        if not has_real_phone:
            return is_public
        # A real lab that runs with them gets a warning instead, so that it can still be repaired.
        return is_simulated(lab.name) or not runs

    running = {hostnames.owner(service, lab.stacks) for service in deployed}
    public = {
        hostnames.owner(target.service, lab.stacks)
        for main in names.values()
        if main.public
        for target in (main, *main.paths.values())
    }
    for name, stack in lab.stacks.items():
        if is_exposed(is_public=name in public, runs=name in running):
            yield from (f"{name}.{key}" for key in stack.secrets)
    for name, target in names.items():
        if target.login and is_exposed(is_public=target.public, runs=target.service in deployed):
            yield f"namePasswords.{name}"
