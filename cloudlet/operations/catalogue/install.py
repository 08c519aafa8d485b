"""``add NAME``: writes a template into a folder, and its stack into the lab's config file."""

import re
import shutil
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from pathlib import Path

from cloudlet.operations import recorded
from cloudlet.operations.configuration import add
from cloudlet.operations.configuration.lab_edit import LabEdit
from cloudlet.operations.errors import OperationError
from cloudlet.operations.pulumi_cli import PulumiStack
from cloudlet.program import sandbox, stack_variables
from components.compose import StackSpec
from components.compose.report import one_line
from components.config.fields import compose_files
from components.config.paths import portable
from components.names.passwords import fixed_passwords
from components.project import template_origin
from components.project.hints import hint, option_hint

from . import earlier, lookup, review, search, source
from .corrections import OVERRIDE_FILE
from .images import TemplateImages
from .template import COMPOSE_FILE, Application

_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9_. -]*(?<!\.yml)(?<!\.yaml)")
_STACK = re.compile(r"[a-z0-9]([a-z0-9-]{0,28}[a-z0-9])?")


@dataclass(frozen=True, kw_only=True)
class _TargetFolder:
    """The stack's folder as the command found it. ``shown`` is its path in messages."""

    path: Path
    shown: str
    existed: bool
    made_from: template_origin.TemplateOrigin | None


def is_name(word: str) -> bool:
    """Returns whether the argument is a template's name rather than a compose file or folder."""
    return bool(_NAME.fullmatch(word)) and not compose_files(Path(word))


def install(
    stack: PulumiStack, app: str, name: str, root: Path, show: Callable[[str], None], *, yes: bool
) -> None:
    """Adds the template ``app`` to the lab as the stack ``name``. Contacts no phone.

    If the stack was added before, its folder and secrets are kept. If OperationError is raised,
    nothing has been written.
    """
    name = _stack_name(app, name)
    folder = _inspect_folder(stack.file.absolute().parent / "apps" / name, root)
    made_from = folder.made_from
    if made_from and made_from.template.lower() in (search.usual_template(app), app.lower()):
        template = made_from.template
        try:
            catalogue = lookup.catalogue_of(stack, root, made_from)
        except OperationError as error:
            show(f"warning: cloudlet cannot compare {folder.shown} with its template: {error}")
            add.add(stack, [folder.path], name, root, show, yes=yes)
            return
    else:
        catalogue = source.offered(stack, root, search.usual_template(app))
        template = search.find(catalogue, app)
        _refuse_other_folder(folder, template)

    with ExitStack() as undo:
        with add.editing(stack, root, without_files="" if folder.existed else name) as edit:
            access = _add_stack(
                edit, name, folder, catalogue, template, undo=undo, show=show, yes=yes
            )
        # The new folder stays only if the lab's config file was saved, too.
        undo.pop_all()
    for line in access:
        show(line)
    _show_next_steps(edit, name, folder.path, show)


def _stack_name(app: str, chosen: str) -> str:
    name = chosen or re.sub(r"[^a-z0-9]+", "-", app.lower())[:30].strip("-")
    if not _STACK.fullmatch(name):
        raise OperationError(
            f"{name} cannot be part of an address; use at most 30 lower-case letters, digits and "
            "hyphens, with no hyphen at the start or end"
        )
    return name


def _inspect_folder(path: Path, root: Path) -> _TargetFolder:
    """Reads the folder's origin. Raises OperationError if it has the user's own compose file."""
    shown = portable(path, root)
    existed = path.exists() or path.is_symlink()
    made_from = template_origin.of_file(path / COMPOSE_FILE)
    if not made_from and compose_files(path):
        raise OperationError(
            f"{shown} exists, and is not from a template; to add that folder, run "
            f"`{hint('add', app=shown)}`. For a template, {_other_name_hint()}"
        )
    return _TargetFolder(path=path, shown=shown, existed=existed, made_from=made_from)


def _refuse_other_folder(folder: _TargetFolder, template: str) -> None:
    is_from_template = folder.made_from is not None and folder.made_from.template == template
    if folder.existed and not is_from_template:
        raise OperationError(
            f"{folder.shown} exists, and is not from this template; {_other_name_hint()}"
        )


def _other_name_hint() -> str:
    return f"choose a different name with {option_hint('name', '<name>', 'add')}"


def _add_stack(
    edit: LabEdit,
    name: str,
    folder: _TargetFolder,
    catalogue: source.Catalogue,
    template: str,
    *,
    undo: ExitStack,
    show: Callable[[str], None],
    yes: bool,
) -> list[str]:
    """Creates what the stack lacks of its folder, settings and secrets, and reviews the result.
    Returns the messages about its login and ports, which are true once the edit is saved."""
    kept_secrets = edit.get("stackSecrets", name)
    application = lookup.converted(edit, catalogue, template, name)
    version = earlier.version_line(catalogue.templates[template])
    is_new = add.enter(edit, name, [folder.path], show, new_from="" if folder.existed else template)
    if is_new and not folder.existed:
        _refuse_fixed_passwords(template, application)
    if not is_new and _has_templates_passwords(application, kept_secrets, folder):
        application = lookup.converted(edit, catalogue, template, name, keeps_passwords=True)
    if folder.existed:
        show("\n".join(earlier.comparison(folder.path, folder.shown, application, version)))
    else:
        is_built_in = template in catalogue.built_in
        header = template_origin.TemplateOrigin(template=template, is_built_in=is_built_in).line
        compose = header + version + application.files[COMPOSE_FILE]
        _write(folder.path, {**application.files, COMPOSE_FILE: compose}, undo)
    new_secrets = _missing_secrets(application, kept_secrets, folder)
    for key in new_secrets:
        edit.set_secret(("stackSecrets", name, key), application.secrets[key])
    access: list[str] = []
    if is_new:
        edit.set(("stacks", name, "sandbox"), True)
        access += lookup.enter_names(edit, name, application)
    if not folder.existed:
        access += _closed_ports_lines(application, folder)

    spec, privileges = add.check(edit, name, show)
    images = TemplateImages(spec, edit.lab(), _processors(edit))
    warnings = [*application.warnings, *images.warnings(), *_review(edit, spec, application)]
    if not folder.existed:
        warnings += [f"everybody knows {fixed}; change it" for fixed in application.fixed_passwords]
    may_have_data = folder.existed or bool(kept_secrets) or not is_new
    if may_have_data:
        warnings += _reinstall_warnings(spec, new_secrets, is_new=is_new, has_folder=folder.existed)
    for line in warnings:
        show(one_line(f"warning: stacks.{name}: {line}"))
    add.ask(name, privileges, yes=yes)
    # A newer image could migrate existing data without a backup.
    editable = None if may_have_data else folder.path / COMPOSE_FILE
    images.offer_newer(editable, show, yes=yes)
    return access


def _refuse_fixed_passwords(template: str, application: Application) -> None:
    if fixed := "; ".join(application.fixed_passwords):
        raise OperationError(
            one_line(
                f"everybody who reads the template {template} knows a password that cloudlet "
                f"cannot generate: {fixed}. Put the application's compose file into a folder, "
                f"with passwords of your own, and run `{hint('add', app='<folder>')}`"
            )
        )


def _closed_ports_lines(application: Application, folder: _TargetFolder) -> list[str]:
    closed = "; ".join(
        f"{', '.join(ports)} of {service}" for service, ports in application.closed_ports.items()
    )
    line = (
        f"These ports of the template stay closed, because no login protects them: {closed}. To "
        f"publish one, add it to the service's ports in {folder.shown}/{OVERRIDE_FILE}"
        + ", and list it under the hostname's keepPort"
        * bool(application.names)
    )
    return [one_line(line)] if closed else []


def _has_templates_passwords(
    application: Application, kept: Collection[str], folder: _TargetFolder
) -> bool:
    """Returns whether a stack that the lab knows was set up with the hard-coded passwords. Its
    database keeps them, so generated ones would lock it out."""
    keys = application.replacing_secrets
    return bool(keys) and not any(key in kept or earlier.needs(folder.path, key) for key in keys)


def _missing_secrets(
    application: Application, kept: Collection[str], folder: _TargetFolder
) -> list[str]:
    missing = sorted(key for key in application.secrets if key not in kept)
    if folder.existed:
        # The folder may be from a version of the template that had fewer secrets.
        return [key for key in missing if earlier.needs(folder.path, key)]
    return missing


def _show_next_steps(edit: LabEdit, name: str, folder: Path, show: Callable[[str], None]) -> None:
    shown = portable(folder, edit.root)
    secrets = ", ".join(f"{name}.{key}" for key in sorted(edit.get("stackSecrets", name))) or "none"
    show(f"You can edit the files in {shown}. Its secrets: {secrets}")
    if (folder / source.INSTRUCTIONS).is_file():
        show(f"Read {shown}/{source.INSTRUCTIONS} first; its authors wrote it for Dokploy")
    show(add.last_line(edit, name))


def _write(folder: Path, files: Mapping[str, str], undo: ExitStack) -> None:
    """Writes the files in order. The compose file is last, so it marks a complete folder."""
    try:
        with suppress(FileExistsError):
            folder.parent.mkdir()
            undo.callback(folder.parent.rmdir)
        folder.mkdir()
        undo.callback(shutil.rmtree, folder)
        for path, text in files.items():
            (folder / path).parent.mkdir(parents=True, exist_ok=True)
            (folder / path).write_text(text, encoding="utf-8", newline="")
        # A mount keeps the file's mode, and a service may run as any user, so ignore the umask.
        for mounted_path in (folder / sandbox.FILES, *(folder / sandbox.FILES).rglob("*")):
            with suppress(FileNotFoundError):
                mounted_path.chmod(0o755 if mounted_path.is_dir() else 0o644)
    except OSError as error:
        raise OperationError(f"{error.filename} cannot be written: {error.strerror}") from None


def _processors(edit: LabEdit) -> dict[str, str]:
    known = recorded.read(edit.stack).outputs.get("phones", {})
    return {
        phone: processor
        for phone in edit.lab().phones
        if (processor := known.get(phone, {}).get("facts", {}).get("architecture"))
    }


def _review(edit: LabEdit, spec: StackSpec, application: Application) -> list[str]:
    lab, name = edit.lab(), spec.name
    hosts = stack_variables.hosts(lab, name).values()
    warnings = review.plain_addresses(spec, hosts)
    warnings += review.unused_secrets(spec, lab.stacks[name])
    warnings += review.unused_hosts(spec, hosts, application.with_host)
    warnings += review.distrusted_proxy(spec, lab.swarm.address_pool) if hosts else []
    warnings += review.old_postgres_path(spec)
    if fixed := fixed_passwords(spec, application.fixed, lab.secret_values):
        warnings.append(
            f"everybody who reads the template knows the password in {', '.join(fixed)}; change "
            f"it in the application's files before the first `{hint('up')}`. If the stack has "
            "run before, change it inside the database, too"
        )
    return warnings


def _reinstall_warnings(
    spec: StackSpec, made: Sequence[str], *, is_new: bool, has_folder: bool
) -> list[str]:
    """Returns warnings for a stack that may have run before. ``made`` names its new secrets."""
    mounts = [mount for service in spec.services.values() for mount in service.mounts]
    volumes = sorted({mount.source for mount in mounts if mount.type == "volume" and mount.source})
    warnings: list[str] = []
    if volumes and not has_folder:
        warnings.append(
            f"if a stack with this name has run before, this one opens that stack's data in "
            f"{', '.join(volumes)}; for a different application, choose a different name"
        )
    if volumes and made:
        warnings.append(
            f"cloudlet made the new secret{'s' * (len(made) > 1)} "
            f"{', '.join(f'{spec.name}.{key}' for key in made)}, but a database keeps its first "
            "password; if the stack has data already, set the old value with "
            f"`{hint('secret', set=f'{spec.name}.{made[0]}')}`"
        )
    if is_new and has_folder:
        warnings.append(
            "the stack has only the template's names and settings; if it had different names, "
            "variables, labSecrets, limits or failover before, write them again"
        )
    return warnings
