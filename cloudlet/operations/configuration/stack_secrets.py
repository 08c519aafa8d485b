"""Manages the secrets that belong to one stack, and which lab-wide secrets it can see."""

from collections.abc import Mapping
from dataclasses import replace

from cloudlet.operations import last_deployed
from cloudlet.operations.errors import OperationError
from cloudlet.operations.pulumi_cli import ROOT, PulumiStack
from cloudlet.program import stack_files
from components.base.errors import CloudletError
from components.compose.spelling import misspelt
from components.project.hints import hint

from .lab_edit import LabEdit


def set_own(stack: PulumiStack, name: str, variable: str, value: str) -> str:
    """Writes a secret of the stack ``name``. Returns a remark for the user, which may be empty."""
    edit, remark = LabEdit(stack, ROOT), ""
    entry, had_own = edit.get("stacks", name), bool(edit.get("stackSecrets", name))
    edit.set_secret(("stackSecrets", name, variable), value)
    if not entry:
        near = misspelt(name, [*edit.get("stacks"), "phonePasswords"])
        advice = f"; did you mean {near}.{variable}?" if near else ""
        remark = f" (the lab has no stack {name} yet{advice})"
    elif not had_own and not {"labSecrets", "sandbox"} & entry.keys():
        try:
            lab = edit.lab()
            last = last_deployed.of_stack(stack, lab)
            seeing_all = replace(lab.stacks[name], lab_secrets=None)
            # A mistake in the files may hide a secret that they use.
            stack_files.load(lab, seeing_all, ROOT, builds=True, last=last)
        except CloudletError as error:
            raise OperationError(f"{error}\n{stack.file.name} has not changed") from None
        kept = stack_files.used_secrets(lab, seeing_all, ROOT, lab.secrets, last)
        edit.set(("stacks", name, "labSecrets"), kept or False)
        remark = f" (of the lab's secrets, {name} now sees {', '.join(kept) or 'none'})"
    edit.save()
    return remark


def keep_previous(stack: PulumiStack, owner: str, variable: str, value: str) -> str:
    """Saves a secret's old value before ``value`` replaces it, as a database may still need it.

    ``owner`` is a stack, or empty for a lab-wide secret. Returns the saved value's key under the
    setting ``previousSecrets``, or an empty string if nothing is replaced.
    """
    edit = LabEdit(stack, ROOT)
    old = (edit.get("stackSecrets", owner) if owner else edit.get("secrets")).get(variable)
    return _keep(edit, f"{owner}.{variable}" if owner else variable, old, value)


def keep_setting(stack: PulumiStack, name: str, value: str) -> str:
    """Like :func:`keep_previous`, for a setting such as ``phonePasswords.pi``."""
    edit = LabEdit(stack, ROOT)
    setting, _, entry = name.partition(".")
    return _keep(edit, name, edit.get(setting).get(entry) if entry else edit.text(setting), value)


def _keep(edit: LabEdit, name: str, old: object, value: str) -> str:
    if not isinstance(old, str) or old in ("", value.removesuffix("\n")):
        return ""
    key = add_previous(edit, name, old)
    edit.save()
    return key


def add_previous(edit: LabEdit, name: str, value: str) -> str:
    """Adds a replaced value of the secret ``name`` to ``previousSecrets``, and returns its key."""
    start = f"{name}."
    ends = [key.removeprefix(start) for key in edit.get("previousSecrets") if key.startswith(start)]
    key = f"{start}{1 + max((int(end) for end in ends if end.isdecimal()), default=0)}"
    edit.set_secret(("previousSecrets", key), value, is_exact=True)
    return key


def separate(edit: LabEdit, name: str) -> list[str]:
    """Hides the lab-wide secrets from the new stack ``name``, and returns messages for the user.

    A secret that only this stack uses stays visible, because the user has set it for this stack,
    unless the stack's env file has a value of its own.
    """
    lab, root = edit.lab(), edit.root
    last = last_deployed.of_stack(edit.stack, lab)
    wanted = stack_files.used_secrets(
        lab, replace(lab.stacks[name], lab_secrets=None), root, lab.secrets, last
    )
    seeing = replace(lab.stacks[name], lab_secrets=tuple(wanted))
    own: Mapping[str, str] = {}
    if wanted:
        own = stack_files.load(lab, seeing, root, builds=True, last=last).shadowing
    shadowing = [secret for secret in wanted if secret in own]
    wanted = [secret for secret in wanted if secret not in own]
    # The scheduled backups of volumes use these credentials for their S3 bucket.
    taken = {secret for secret in wanted if secret.startswith("AWS_") and lab.backup}
    for other in lab.stacks.keys() - {name}:
        taken.update(stack_files.used_secrets(lab, lab.stacks[other], root, wanted, last))
    kept = [secret for secret in wanted if secret not in taken]
    edit.set(("stacks", name, "labSecrets"), kept or False)
    return [
        *(
            f"{name} keeps its own {secret} of {own[secret]}; for the lab's secret, write {secret} "
            f"under stacks.{name}.labSecrets"
            for secret in shadowing
        ),
        *(f"{name} gets secrets.{secret}, which no other stack uses" for secret in kept),
        *(
            f"warning: {name} does not get secrets.{secret}, because the lab already uses it; run "
            f"`{hint('secret', set=f'{name}.{secret}')}`, or write {secret} under "
            f"stacks.{name}.labSecrets"
            for secret in sorted(taken)
        ),
    ]
