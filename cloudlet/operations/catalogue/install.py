"""``add NAME``: writes a template into a folder, and its stack into the lab's file."""

import re
import shutil
from collections.abc import Callable, Mapping
from contextlib import ExitStack, suppress
from pathlib import Path

from cloudlet import sandbox, stack_variables
from cloudlet.lab_stacks import text_of
from cloudlet.operations import recorded
from cloudlet.operations.configuration import add
from cloudlet.operations.configuration.lab_edit import LabEdit
from cloudlet.operations.errors import OperationError
from cloudlet.operations.pulumi_cli import PulumiStack
from components.compose import ComposeError
from components.compose.report import one_line
from components.config.fields import compose_files
from components.config.paths import portable
from components.names.passwords import fixed_passwords
from components.project.hints import hint, option_hint

from . import review, search, source
from .template import COMPOSE_FILE, Application, convert

_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9_.-]*(?<!\.yml)(?<!\.yaml)")
_STACK = re.compile(r"[a-z0-9]([a-z0-9-]{0,28}[a-z0-9])?")


def is_name(word: str) -> bool:
    """Whether the word means a template. A folder with this name wins."""
    return bool(_NAME.fullmatch(word)) and not compose_files(Path(word))


def install(
    stack: PulumiStack, app: str, name: str, root: Path, show: Callable[[str], None], *, yes: bool
) -> None:
    """Reaches no phone. A second call keeps the folder and the secrets of the first.

    Raises:
        OperationError: nothing was written.
    """
    name = name or re.sub(r"[^a-z0-9]+", "-", app.lower())[:30].strip("-")
    other_name = f"choose a different name with {option_hint('name', '<name>', 'add')}"
    if not _STACK.fullmatch(name):
        raise OperationError(
            f"{name} cannot be part of an address; use at most 30 lower-case letters, digits and "
            "hyphens, with no hyphen at the start or end"
        )
    catalogue = source.read(stack, root)
    template = search.find(catalogue, app)
    folder, header = (
        stack.file.absolute().parent / "apps" / name,
        f"{add.FROM_TEMPLATE}{template}.\n",
    )
    shown = portable(folder, root)
    with ExitStack() as undo:
        with add.editing(stack, root) as edit:
            kept = edit.get("stackSecrets", name)
            application = _converted(catalogue, template, name, kept, edit.lab().swarm.address_pool)
            is_new = add.enter(edit, name, [folder])
            if not folder.exists() and not folder.is_symlink():
                compose = header + application.files[COMPOSE_FILE]
                _write(folder, {**application.files, COMPOSE_FILE: compose}, undo)
            elif (file := folder / COMPOSE_FILE).is_file() and text_of(file, root).startswith(
                header
            ):
                show(f"{shown} exists, and stays as it is")
            else:
                raise OperationError(f"{shown} exists, and is not from this template; {other_name}")
            if is_new:
                if taken := sorted(application.names.keys() & edit.get("names").keys()):
                    raise OperationError(f"the lab already has the name {taken[0]}; {other_name}")
                edit.set(("stacks", name, "sandbox"), True)
                for key, target in application.names.items():
                    paths = application.paths.get(key, {})
                    edit.set(("names", key, "service") if paths else ("names", key), target)
                    for path, other in paths.items():
                        edit.set(("names", key, "paths", path), other)
            for key in sorted(application.secrets.keys() - kept.keys()):
                edit.set_secret(("stackSecrets", name, key), application.secrets[key])
            _review(edit, name, application, show, yes=yes)
        undo.pop_all()
    secrets = ", ".join(f"{name}.{key}" for key in sorted(application.secrets)) or "none"
    hosts = stack_variables.hosts(edit.lab(), name).values()
    at = f" at {', '.join(f'https://{host}' for host in hosts)}" if hosts else ""
    show(f"The files in {shown} are yours now. Its secrets: {secrets}")
    if (folder / source.INSTRUCTIONS).is_file():
        show(f"Read {shown}/{source.INSTRUCTIONS} first; its authors wrote it for Dokploy")
    show(f"{stack.file.name} has the stack {name}; `{hint('up')}` starts it{at}")


def _converted(
    catalogue: source.Catalogue, template: str, name: str, kept: Mapping[str, str], pool: str
) -> Application:
    try:
        return convert(template, catalogue.templates[template], name, kept=kept, pool=pool)
    except RecursionError:
        mistake = "its values are nested without end"
    except (ValueError, TypeError, OverflowError, ComposeError) as error:
        mistake = one_line(str(error))
    raise OperationError(f"the template {template} has a mistake: {mistake}")


def _write(folder: Path, files: Mapping[str, str], undo: ExitStack) -> None:
    """The compose file is the last one, so a folder that has it is complete."""
    try:
        with suppress(FileExistsError):
            folder.parent.mkdir()
            undo.callback(folder.parent.rmdir)
        folder.mkdir()
        undo.callback(shutil.rmtree, folder)
        for path, text in files.items():
            (folder / path).parent.mkdir(parents=True, exist_ok=True)
            (folder / path).write_text(text, encoding="utf-8", newline="")
        # A mount keeps the mode, and a service may run as any user, whatever the umask is here.
        for each in (folder / sandbox.FILES, *(folder / sandbox.FILES).rglob("*")):
            with suppress(FileNotFoundError):
                each.chmod(0o755 if each.is_dir() else 0o644)
    except OSError as error:
        raise OperationError(f"{error.filename} cannot be written: {error.strerror}") from None


def _review(
    edit: LabEdit, name: str, application: Application, show: Callable[[str], None], *, yes: bool
) -> None:
    spec, privileges = add.check(edit, name, show)
    lab = edit.lab()
    known = recorded.read(edit.stack).outputs.get("phones", {})
    processors = {
        phone: processor
        for phone in lab.phones
        if (processor := known.get(phone, {}).get("facts", {}).get("architecture"))
    }
    warnings = [*application.warnings, *review.images(spec, lab, processors)]
    hosts = stack_variables.hosts(lab, name).values()
    warnings += review.plain_addresses(spec, hosts)
    warnings += review.unused_secrets(spec, lab.stacks[name])
    warnings += review.unused_hosts(spec, hosts, application.with_host)
    warnings += review.distrusted_proxy(spec, lab.swarm.address_pool) if hosts else []
    warnings += review.old_postgres_path(spec)
    if fixed := fixed_passwords(spec, application.fixed, lab.secret_values):
        warnings.append(
            f"everybody who reads the template knows the password in {', '.join(fixed)}; change "
            f"it in the application's files before the first `{hint('up')}`"
        )
    for line in warnings:
        show(one_line(f"warning: stacks.{name}: {line}"))
    add.ask(name, privileges, yes=yes)
