"""Asks for confirmation before a command removes something from real phones, or reboots one."""

import os
import sys
from collections.abc import Mapping, Sequence
from typing import Any

from cloudlet.operations import plain_file
from cloudlet.operations.errors import OperationError
from cloudlet.operations.lifecycle import real_phones
from cloudlet.operations.plan.model import Plan
from cloudlet.operations.prompts import confirm
from cloudlet.operations.pulumi_cli import PulumiStack
from cloudlet.terminal.printing import say
from components.compose.identifiers import PROXY_STACKS
from components.project import run_options
from components.project.folder import lab_folder
from components.project.hints import hint, option_hint
from components.state.phones import PhoneComponent
from components.state.records import Saved
from components.state.saved_state import resources_in
from components.state.stacks import StackComponent


def before_up(stack: PulumiStack, *, yes: bool) -> None:
    """Asks for confirmation when `up` would remove a phone or a Docker stack. Raises OperationError
    if the user declines."""
    if not _may_ask(stack, yes=yes):
        return
    # A preview that fails removes nothing, and `up` then prints the same error.
    question, _ = _removals(stack)
    if question:
        confirm(question, yes=False)


def before_limited_up(stack: PulumiStack, plan: Plan, *, yes: bool) -> None:
    """Works like :func:`before_up`, for the ``plan`` of some stacks."""
    from cloudlet.operations.lifecycle import removals

    if _may_ask(stack, yes=yes) and (question := removals.removed_by_up(stack.resources(), plan)):
        confirm(question, yes=False)


def refuse_removals(stack: PulumiStack) -> None:
    """Raises OperationError if `up` would remove a phone or a Docker stack, or may do so."""
    question, errors = _removals(stack)
    if errors:
        raise OperationError("\n".join(errors))
    if question:
        raise OperationError(
            f"{question}\nNothing was done. To decide that, run `{hint('up')}` at a terminal"
        )


def _removals(stack: PulumiStack) -> tuple[str, Sequence[str]]:
    """Returns the question about what `up` would remove, and the errors of its preview."""
    # The files are read directly if possible, because each start of Pulumi takes half a second.
    saved = stack.resources()
    if not _may_remove(saved, plain_file.settings(stack.file) or _decrypted_settings(stack)):
        return "", ()
    from cloudlet.operations.lifecycle import removals
    from cloudlet.operations.plan import preview

    plan, _ = preview.run(stack.name)
    return removals.removed_by_up(saved, plan), plan.errors


def _may_remove(saved: Saved, settings: Mapping[str, Any]) -> bool:
    """Returns whether Pulumi's state has phones or stacks that the lab config lacks. Only a preview
    can tell whether `up` removes them, because a custom Pulumi program may declare them in code."""

    def names(key: str) -> list[str]:
        return [*settings[key]] if isinstance(settings.get(key), dict) else []

    phones = {phone.resource_name for phone in PhoneComponent.all(saved)}
    stacks = {stack.resource_name for stack in StackComponent.all(saved)}
    kept = {*names("stacks"), *(PROXY_STACKS if "names" in settings else ())}
    return bool(phones - {*names("phones")} or stacks - kept)


def _decrypted_settings(stack: PulumiStack) -> dict[str, Any]:
    from cloudlet.operations import labs

    return {key: setting.get("objectValue") for key, setting in labs.own_values(stack).items()}


def force(stack: PulumiStack, names: str) -> None:
    """Lets `up` downgrade the images of the Docker stacks in the comma-separated list ``names``.
    Raises OperationError if one of them is not configured."""
    forced = names.replace(",", " ").split()
    if not forced:
        return
    from cloudlet.operations import labs

    known = labs.configured(stack).all_stacks
    if unknown := [name for name in forced if name not in known]:
        raise OperationError(
            f"{option_hint('force', names)}: {stack.file.name} has no stack {unknown[0]!r}; it has "
            f"{', '.join(known) or 'none'}"
        )
    os.environ[run_options.FORCE] = " ".join(forced)


def prune(stack: PulumiStack, volumes: str) -> None:
    """Lets `up` remove the kept files of the comma-separated ``volumes``. Raises OperationError for
    one that belongs to no mounted folder."""
    if not volumes:
        return
    from components.compose.folders.data_folders import RELEASE_SUFFIX
    from components.storage.folders.receipts import Receipts

    os.environ[run_options.PRUNE] = volumes
    receipts = Receipts(lab_folder(), stack.name)
    for volume in run_options.pruned():
        if receipts.phones(volume):
            continue
        known = {name.removesuffix(RELEASE_SUFFIX) for name in _volumes_of_folders(stack)}
        if volume.removesuffix(RELEASE_SUFFIX) not in known:
            raise OperationError(
                f"{option_hint('prune', volumes)}: no mounted folder has the volume {volume!r}; "
                f"`{hint('up')}` names the volumes that keep files"
            )


def _volumes_of_folders(stack: PulumiStack) -> list[str]:
    from cloudlet.operations import labs, last_deployed
    from cloudlet.program import stack_files

    lab = labs.configured(stack)
    deployed = last_deployed.read(lab)
    specs, _ = stack_files.stacks(lab, lab_folder(), deployed)
    in_file = [folder.volume for spec in specs.values() for folder in spec.data_folders]
    # Only the state knows the folders of a stack in code.
    return [*in_file, *deployed.folders]


def _stacks_and_services(stack: PulumiStack) -> tuple[list[str], list[str]]:
    from cloudlet.operations import labs, recorded
    from cloudlet.operations.configuration import lock
    from components.compose.model import services_by_name

    lab = labs.configured(stack)
    specs = lock.stacks_of(lab)
    services = [*services_by_name(specs)]
    if lab.program_stacks:
        deployed = recorded.read(stack).stacks
        services += (service for service, owner in deployed.items() if owner in lab.program_stacks)
    return [*specs, *lab.program_stacks], services


def renew(stack: PulumiStack, names: str, *, yes: bool = False) -> None:
    """Lets `up` renew the anonymous volumes of the Docker stacks and services in the
    comma-separated list ``names``. Asks for confirmation if it names a whole stack. Raises
    OperationError if a name is not configured, or if the user declines."""
    if not (renewed := names.replace(",", " ").split()):
        return
    stacks, services = _stacks_and_services(stack)
    if unknown := [name for name in renewed if name not in (*stacks, *services)]:
        raise OperationError(
            f"{option_hint('renew', names)}: the lab has no stack or service {unknown[0]!r}; write "
            f"STACK or STACK_SERVICE, as `{hint('ps')}` lists it"
        )
    whole = [name for name in renewed if name in stacks]
    if whole and _may_ask(stack, yes=yes):
        from cloudlet.operations.lifecycle import renewals

        confirm(renewals.describe(whole, stack.decrypted_resources()), yes=False)
    os.environ[run_options.RENEW] = " ".join(renewed)


def before_down(stack: PulumiStack, *, yes: bool) -> None:
    """Asks the user to confirm `down`, and raises OperationError if they decline. Before that, it
    raises PhoneError if the lab is locked, or was last deployed from a different Pulumi state."""
    if real_phones.is_disposable(stack):
        return
    from cloudlet.operations.lifecycle import removals, take_over, unfinished_down
    from cloudlet.operations.services import foreign_lookup

    state = stack.read_state()
    take_over.refuse_old(state)
    question = removals.removed_by_down(stack.name, resources_in(state))
    if not question:
        return
    listed = foreign_lookup.stacks(stack)
    foreign = removals.foreign_stacks(listed)
    # Nothing brings foreign stacks back, so a script must say yes, too. An interrupted `down` had
    # that consent, and may have left no manager to ask.
    may_lose = not unfinished_down.marker(stack).exists() if listed is None else bool(listed)
    if _may_ask(stack, yes=yes) or (may_lose and not yes):
        confirm("\n".join([question, *foreign]), yes=False)
    elif foreign:
        say("\n".join(foreign))


def before_reboot(stack: PulumiStack, phone: str, *, yes: bool) -> None:
    """Asks the user to confirm a real phone's reboot. Raises OperationError without consent."""
    if not real_phones.is_disposable(stack):
        confirm(
            f"This reboots {phone} of the lab {stack.name}. Its services stop meanwhile.", yes=yes
        )


def _may_ask(stack: PulumiStack, *, yes: bool) -> bool:
    return not yes and sys.stdin.isatty() and not real_phones.is_disposable(stack)
