"""Finds a template, converts it for a lab, and writes its hostnames into the lab's config file."""

from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

from cloudlet.operations.configuration.lab_edit import LabEdit
from cloudlet.operations.errors import OperationError
from cloudlet.operations.pulumi_cli import PulumiStack
from components.compose import ComposeError
from components.compose.report import one_line
from components.config.model import WrittenSwarm
from components.names import login
from components.project.hints import hint, option_hint
from components.project.template_origin import TemplateOrigin

from . import corrections, source
from .template import Application, convert


def catalogue_of(stack: PulumiStack, root: Path, origin: TemplateOrigin) -> source.Catalogue:
    """Returns the catalogue that an application's folder came from. Raises OperationError if that
    catalogue is unreadable or no longer has the template."""
    catalogue = source.built_in() if origin.is_built_in else source.read(stack, root)
    if origin.template not in catalogue.templates:
        raise OperationError(f"the catalogue has no template {origin.template}")
    return catalogue


def converted(
    edit: LabEdit,
    catalogue: source.Catalogue,
    template: str,
    name: str,
    *,
    keeps_passwords: bool = False,
) -> Application:
    """Converts the template into the stack ``name``, reusing that stack's existing secrets."""
    files = corrections.with_safe_images(catalogue.templates[template])
    kept = edit.get("stackSecrets", name)
    try:
        return convert(
            template, files, name, kept=kept, pool=_pool(edit), keeps_passwords=keeps_passwords
        )
    except RecursionError:
        mistake = "its values are nested too deeply"
    except (ValueError, TypeError, OverflowError, ComposeError) as error:
        mistake = one_line(str(error))
    raise OperationError(f"the template {template} has a mistake: {mistake}")


def enter_names(edit: LabEdit, stack: str, application: Application) -> list[str]:
    """Adds the application's hostnames to the lab, behind the proxy's login unless the lab has the
    password of its admin. Returns messages. Raises OperationError if a hostname is taken."""
    if taken := sorted(application.names.keys() & edit.get("names").keys()):
        raise OperationError(
            f"the lab already has the name {taken[0]}; choose a different name with "
            f"{option_hint('name', '<name>', 'add')}"
        )
    needs_login = application.admin_secret not in edit.get("stackSecrets", stack)
    for key, target in application.names.items():
        paths = application.paths.get(key, {})
        edit.set(("names", key, "service") if paths or needs_login else ("names", key), target)
        if needs_login:
            edit.set(("names", key, "login"), True)
            if key not in edit.get("namePasswords"):
                edit.set_secret(("namePasswords", key), login.new_password())
        for path, other in paths.items():
            edit.set(("names", key, "paths", path), other)
    return _login_lines(stack, application.names) if needs_login and application.names else []


def _login_lines(stack: str, names: Mapping[str, str]) -> list[str]:
    service, _, port = next(iter(names.values())).rpartition(":")
    return [
        f"cloudlet has set no admin's password in {stack}, so the proxy asks for a login:",
        *(
            f"  {name}: user {login.USER}; `{hint('secret', get=login.secret_name(name))}` prints "
            "the password"
            for name in names
        ),
        "A phone's app, or a page that sends a token, cannot pass that login. Once the application "
        "has your own account and no open sign-up, write login: false under "
        f"{' and '.join(f'names.{name}' for name in names)}. Until then, "
        f"`{hint('forward', service=service, port=port)}` opens it on this computer only",
    ]


def _pool(edit: LabEdit) -> str:
    """Returns ``swarm.addressPool``, even if the rest of the lab's config file does not load."""
    with suppress(ValueError):
        return WrittenSwarm.model_validate(edit.get("swarm")).address_pool
    # The validation of the whole lab reports the invalid value.
    return WrittenSwarm().address_pool
