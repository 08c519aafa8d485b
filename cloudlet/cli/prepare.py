"""Prepares a command: checks that the user is in a Pulumi project, and installs Pulumi."""

import os
import sys
from collections.abc import Generator, Mapping
from contextlib import contextmanager
from importlib import import_module
from pathlib import Path
from types import ModuleType

from cloudlet import project
from cloudlet.errors import SetupError
from cloudlet.lab_file import lab_files
from cloudlet.lab_file.lab_location import parse_invocation
from cloudlet.operations import passphrase, plain_file
from cloudlet.operations.errors import OperationError, SimulatorStoppedError
from cloudlet.operations.pulumi_cli import PulumiStack
from cloudlet.pulumi_run.environment import absolute_paths
from cloudlet.terminal.printing import say
from cloudlet.toolchain import plugins
from components.project import ownership, run_log
from components.project.folder import PROJECT_FILE, SOURCE, is_checkout, lab_folder, project_folder
from components.project.hints import hint
from components.project.layout import current_layout
from components.project.own_program import is_own_program
from components.state.swarms import lineages
lazy from cloudlet.operations import labs
lazy from cloudlet.operations.configuration import authority as lab_authority
lazy from cloudlet.operations.configuration.lab_edit import LabEdit
lazy from cloudlet.operations.configuration.name_logins import ensure_passwords
lazy from cloudlet.operations.configuration.secret_files import keep_new_out_of_git
lazy from cloudlet.operations.configuration.unlisted_files import unlisted_env_files
lazy from cloudlet.operations.labs import DeployedLab, RecordedLab
lazy from cloudlet.operations.recorded import not_up
lazy from cloudlet.toolchain import ensure
lazy from components.base.secret_names import is_secret_file
lazy from components.compose.translation.disk import GitError
lazy from components.project import template_origin
lazy from components.storage.folders import git_files, secret_rules

from . import own_program


def folder(*, create: bool = False) -> None:
    """Raises SetupError if there is no Pulumi project. With the flag ``create``, it instead
    writes a new project into the current directory, if that is empty."""
    own_program.expect_first_lab()
    if is_own_program():
        os.environ.update(own_program.backend_variables())
    if (root := project_folder()) and root != Path.cwd():
        os.environ.update(absolute_paths(os.environ, Path.cwd(), root))
    if root or is_checkout(SOURCE):
        plugins.renew_launchers(current_layout())
    elif create and project.is_empty(Path.cwd()):
        say(f"wrote {', '.join(project.write_project(Path.cwd()))}")
    else:
        raise SetupError(
            f"there is no {PROJECT_FILE} in {Path.cwd()}: go to the folder of your labs, or make "
            f"one with `{hint('init')}`"
        )


def pulumi() -> None:
    """Installs Pulumi and its plugins if they are missing. In a git checkout of cloudlet, it does
    nothing unless the environment variable CLOUDLET_INSTALL is set."""
    if os.environ.pop("CLOUDLET_INSTALL", None) or not is_checkout(lab_folder()):
        project.update_own_files(lab_folder())
        ensure.ensure(current_layout())


def stack(
    name: str,
    *,
    create: bool = False,
    check: bool = True,
    install: bool = True,
    secrets: bool = True,
) -> PulumiStack:
    """Prepares the project folder and Pulumi, and returns the Pulumi stack of the lab ``name``.

    The flag ``check`` validates the lab config, and the flag ``secrets`` asks for its passphrase,
    both before the slow installation of Pulumi.
    """
    folder(create=create)
    if is_own_program():
        own_program.refuse_edit()
    if check:
        lab_files.check(name)
    chosen = PulumiStack.named(name)
    _refuse_other_labs(chosen)
    if secrets:
        passphrase.provide(chosen)
        passphrase.provide_new(chosen)
    elif check and install and run_log.is_debug():
        # The debug log needs the secrets in order to redact them.
        passphrase.provide(chosen, optional=True)
    if install:
        pulumi()
    return chosen


def _refuse_other_labs(chosen: PulumiStack) -> None:
    about = parse_invocation(("up", "--stack", chosen.name), lab_folder())
    lab = chosen.name.rpartition("/")[2]
    ownership.work_for(about.project, lab, lambda: lineages(chosen.resources()))


def deployment(stack: PulumiStack) -> None:
    """Completes the lab's files before a command that a person runs deploys them."""
    authority(stack)
    new_secret_files(stack, current_layout().root)


def authority(stack: PulumiStack) -> None:
    """Generates the lab's HTTPS certificate authority and basic-auth passwords, if missing."""
    if lab_files.lacks_authority(stack.file):
        lab_authority.ensure(stack)
    if plain_file.may_lack_name_passwords(stack.file):
        ensure_passwords(stack)


def new_secret_files(stack: PulumiStack, root: Path) -> None:
    """Makes git ignore the secret files of a stack that `add` has not seen, or not with them."""
    try:
        new = {*git_files.untracked(root), *map(str, unlisted_env_files(stack, root))}
    except GitError:
        # Then git cannot add anything here, either.
        return
    # Only names decide whether to look, because loading each stack takes seconds.
    named = (root.resolve() / path for path in new if is_secret_file(Path(path).name))
    files = [file for file in named if not template_origin.is_beside_template(file)]
    if files := [*files, *secret_rules.unlisted(root)]:
        keep_new_out_of_git(LabEdit(stack, root), files, say)
        secret_rules.forget_unlisted(root)


def lab(name: str, *, phone: str = "", app: str = "") -> DeployedLab:
    """Returns the deployed lab, with SSH access to its phones. ``phone`` and ``app`` are the phone
    and the Docker stack that the user named, so that an error message can point out a typo."""
    chosen = stack(name)
    with _reporting_unknown_names(chosen, {"phone": phone, "stack": app}):
        return labs.open_lab(chosen)


def reach(name: str, *, phone: str = "") -> RecordedLab:
    """Like :func:`lab`, but leaves the secrets encrypted, so it usually needs no passphrase."""
    chosen = stack(name, secrets=False)
    with _reporting_unknown_names(chosen, {"phone": phone}):
        opened = labs.open_without_secrets(chosen)
    # Only a warning, because an admin without a state may inspect a running lab.
    if not opened.recorded.outputs:
        say(f"warning: {not_up(name)}", file=sys.stderr)
    return opened


@contextmanager
def _reporting_unknown_names(chosen: PulumiStack, names: Mapping[str, str]) -> Generator[None]:
    """If the block fails because the simulator is stopped, adds an error message for each phone or
    Docker stack in ``names`` that is not configured in Pulumi.<lab>.yaml.

    Otherwise the user would start the lab only to learn of a typo. In a running lab, each command
    checks its own arguments, because some accept a name that was removed from the file.
    """
    try:
        yield
    except SimulatorStoppedError as stopped:
        written = plain_file.settings(chosen.file) or {}
        mistakes = [
            f"{chosen.file.name} has no {kind} {name!r}; it has {', '.join(known)}"
            for kind, name in names.items()
            if name and (known := written.get(f"{kind}s")) and name not in known
        ]
        raise OperationError("\n".join([*mistakes, str(stopped)])) from None


def load_test(module: str = "commands") -> ModuleType:
    """Imports a module of ``load_test``. pip installs that package inside ``cloudlet``, because its
    name is too generic for the top level."""
    try:
        return import_module(f"{'' if is_checkout(SOURCE) else 'cloudlet.'}load_test.{module}")
    except ModuleNotFoundError as error:
        raise SetupError(
            f"{error.name} is not installed; install what the load test needs: "
            "python -m pip install locust matplotlib pg8000"
        ) from None
