"""Adds a Docker Compose application to a lab's configuration file."""

import os
import re
import sys
from collections.abc import Callable, Generator, Sequence
from contextlib import contextmanager
from pathlib import Path

from cloudlet.operations import last_deployed, prompts
from cloudlet.operations.catalogue import lookup
from cloudlet.operations.errors import OperationError
from cloudlet.operations.pulumi_cli import PulumiStack
from cloudlet.program import sandbox, stack_files, stack_variables
from components import compose, config
from components.compose import secret_places
from components.compose.report import one_line
from components.config.fields import compose_files
from components.config.paths import portable
from components.images import lab_images
from components.images.builds import builder
from components.placement import writers
from components.project import template_origin
from components.project.hints import hint, option_hint
from components.services import stack_order
from components.storage.folders.image_mounts import ImageMounts

from . import libraries, name_logins, proxied_ports, removed_stacks, secret_files, stack_secrets
from .lab_edit import LabEdit


def add(
    stack: PulumiStack,
    paths: Sequence[Path],
    name: str,
    root: Path,
    show: Callable[[str], None],
    *,
    yes: bool = False,
) -> None:
    """Validates compose files, and adds them to the lab's configuration file. Contacts no phone.

    ``paths`` is a folder, or compose files. Without a ``name``, the stack is named after its
    folder. Makes git ignore its secret files. If there are mistakes, leaves the lab's file as it
    is, and raises OperationError with a line for each.
    """
    paths = [Path(os.path.abspath(os.path.expanduser(path))) for path in paths]  # noqa: PTH100, PTH111
    files = compose_files(paths[0])
    if not files:
        raise OperationError(
            f"{portable(paths[0], root)} is neither a file nor a folder with compose.yaml or "
            "docker-compose.yml; name the folder of an application"
        )
    paths = _with_override(paths)
    with editing(stack, root) as edit:
        name = name or removed_stacks.name_of(edit, files[0])
        name = name or re.sub(r"[^a-z0-9_]+", "-", files[0].parent.name.lower()).strip("-_")
        with secret_files.ignored_if_refused(edit, files[0], show):
            if enter(edit, name, paths, show):
                if template := template_origin.of_file(files[0]):
                    _enter_template(edit, name, template, show)
                else:
                    for line in stack_secrets.separate(edit, name):
                        show(line)
        # Before the check, because what git ignores decides the roles of mounted folders.
        with secret_files.kept_out_of_git(edit, name, show):
            _accept(edit, name, show, yes=yes)
    show(last_line(edit, name))


def _with_override(paths: list[Path]) -> list[Path]:
    """Adds the override file to the compose file of an application from the catalogue, because it
    closes the ports that would bypass the login."""
    first, *more = paths
    usual = compose_files(first.parent)
    if usual[:1] != [first] or {*usual} <= {*paths} or not template_origin.of_file(first):
        return paths
    return [*usual, *more] if more else [first.parent]


def _accept(edit: LabEdit, name: str, show: Callable[[str], None], *, yes: bool) -> None:
    """Checks the stack, records its data folders, and asks for its privileges."""
    spec, privileges = check(edit, name, show)
    # Git ignores these folders, so only the lab's file tells other computers of them.
    imports = {
        folder.path for folder in spec.data_folders if folder.source and not folder.is_required
    }
    if new := sorted(imports - {*edit.lab().stacks[name].imports}):
        edit.extend(("stacks", name, "imports"), new)
    # A script cannot answer a prompt, so it gets only warnings for the user's own folder.
    if privileges and not sys.stdin.isatty() and not edit.get("stacks", name).get("sandbox"):
        show("\n".join(f"warning: {privilege.meaning}" for privilege in privileges))
    else:
        ask(name, privileges, yes=yes)


def last_line(edit: LabEdit, name: str) -> str:
    """Returns the final message: how to start the stack, and its URLs."""
    links = stack_variables.links(edit.lab(), name)
    at = f" at {', '.join(links)}" if links else ""
    return f"{edit.stack.file.name} has the stack {name}; `{hint('up')}` starts it{at}"


@contextmanager
def editing(stack: PulumiStack, root: Path, *, without_files: str = "") -> Generator[LabEdit]:
    """Yields an edit of the lab config, and saves it unless the ``with`` block raises an error.

    Validates the lab first. ``without_files`` names a stack whose compose files the block has yet
    to write; if the lab already lists that stack, the validation is skipped.
    """
    edit = LabEdit(stack, root)
    try:
        if not edit.get("stacks", without_files):
            edit.lab()
        yield edit
    except (config.ConfigError, compose.ComposeError) as error:
        lines = [str(error), *removed_stacks.advice(edit), f"{stack.file.name} has not changed"]
        raise OperationError("\n".join(lines)) from None
    edit.save()


def enter(
    edit: LabEdit,
    name: str,
    paths: Sequence[Path],
    show: Callable[[str], None],
    *,
    new_from: str = "",
) -> bool:
    """Adds the stack to the lab config, or restores it after `remove`. Returns whether it is new.

    ``new_from`` names the catalogue template, if the caller writes the stack's files from one.
    """
    entry, before = edit.written_paths(paths), edit.get("stacks", name)
    if not before:
        if removed_stacks.restore(edit, name, paths, show, new_from):
            return False
        edit.set(("stacks", name, "compose"), entry)
    elif before.get("compose") != entry:
        raise OperationError(
            f"the lab already has a different stack {name}; choose a name with "
            f"{option_hint('name', '<name>', 'add')}"
        )
    return not before


def _enter_template(
    edit: LabEdit, name: str, template: template_origin.TemplateOrigin, show: Callable[[str], None]
) -> None:
    edit.set(("stacks", name, "sandbox"), True)
    try:
        catalogue = lookup.catalogue_of(edit.stack, edit.root, template)
        application = lookup.converted(edit, catalogue, template.template, name)
    except OperationError as error:
        show(f"warning: write the names of {name} under cloudlet:names yourself; {error}")
    else:
        for line in lookup.enter_names(edit, name, application):
            show(line)


def check(
    edit: LabEdit, name: str, show: Callable[[str], None]
) -> tuple[compose.StackSpec, list[sandbox.Privilege]]:
    """Validates the stack and prints its warnings. Returns the stack, and the privileges that it
    needs and the user has not accepted yet. Where needed, also enables the proxy's basic auth for
    its hostnames, and gives the lab a registry for the images that it builds."""
    lab, root = edit.lab(), edit.root
    stack = lab.stacks[name]
    last = last_deployed.of_stack(edit.stack, lab)
    spec = stack_files.load(lab, stack, root, builds=True, last=last)
    lines = [*spec.notes, *name_logins.protect(edit, spec)]
    if lab.registry is None and any(service.build for service in spec.services.values()):
        phone = lab.managers[0].name
        edit.set(("registry", "phone"), phone)
        lines.append(f"the lab gets cloudlet:registry: {{phone: {phone}}}, because {name} builds")
    privileges = [
        privilege
        for privilege in sandbox.privileges(spec)
        if privilege.name not in stack.allow and (stack.sandbox or privilege.name != sandbox.BUILD)
    ]
    if stack.sandbox and privileges:
        allowed = dict.fromkeys([*stack.allow, *(privilege.name for privilege in privileges)])
        edit.set(("stacks", name, "allow"), [*allowed])
    lab = edit.lab()
    loaded = stack_files.read_stacks(lab, root, ImageMounts(last=last))
    specs = loaded.specs
    warnings = [*loaded.warnings, *stack_order.arrange(specs).warnings]
    builds = lab_images.contexts({name: lab.stacks[name].files[0]}, {name: specs[name]}, root)
    if builds and (reason := builder.why_missing()):
        lines.append(f"warning: `{hint('up')}` must build {name}, but {reason}")
    spec_warnings = secret_places.masked(spec.warnings, specs.values())
    mine = (f"stacks.{name}:", f"stacks.{name}.")
    lines += [
        f"warning: {warning}" for warning in warnings if warning.startswith((*spec_warnings, *mine))
    ]
    lines += [
        f"warning: {line}. Until then, `up` holds {name} back"
        for line in writers.refusals(specs[name], specs.values())
    ]
    lines += secret_places.masked(proxied_ports.lines(spec, loaded.routes), [spec])
    lines += map(one_line, libraries.how_to_fill(spec))
    for line in lines:
        show(line)
    return spec, privileges


def ask(name: str, privileges: Sequence[sandbox.Privilege], *, yes: bool) -> None:
    """Asks the user to allow the stack's access beyond its containers, if it needs any. Raises
    OperationError if the user declines."""
    if privileges:
        lines = dict.fromkeys(f"  {privilege.meaning}." for privilege in privileges)
        question = [f"{name} asks for more than its containers:", *lines]
        prompts.confirm("\n".join([*question, "Add it only if you trust its authors."]), yes=yes)
