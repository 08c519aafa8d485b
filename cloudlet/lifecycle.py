"""Runs ``up``, ``refresh``, ``down`` and ``clean`` for a lab."""

import os
import shutil
import sys
import tempfile
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from cloudlet.display.running import PulumiRun
from cloudlet.errors import SetupError
from cloudlet.lab_file.lab_location import used_state_files
from cloudlet.operations import new_passphrase, recorded
from cloudlet.operations.backup import backup_passwords
from cloudlet.operations.errors import OperationError
from cloudlet.operations.lifecycle import stored_keys
from cloudlet.operations.prompts import confirm
from cloudlet.operations.pulumi_cli import PulumiStack
from cloudlet.pulumi_run.process import INTERRUPTED, SIGNALLED
from cloudlet.simulator import configuration
from cloudlet.simulator.topology import SimulatedLab
from cloudlet.terminal.printing import plain, say
from components.base.errors import CloudletError
from components.compose.identifiers import PROXY_STACKS
from components.project import run_log
from components.project.folder import lab_folder
from components.project.hints import DEFAULT_STACK, hint
from components.project.layout import Layout, current_layout
from components.project.run_options import RunOptions
from components.project.selection import is_simulated
from components.state.saved_state import UnreadableStateError
lazy from cloudlet.operations.lifecycle import after_up, unfinished_down
lazy from cloudlet.operations.plan import limited
lazy from cloudlet.operations.plan.limited import LimitedRun
lazy from cloudlet.simulator import commands as simulator
lazy from components.state import secrets

_QUIET = ("--suppress-outputs", "--suppress-progress")
_NO_PROMPT = ("--yes", "--skip-preview")
_REFRESH_INCOMPLETE = "Some things could not be read; `up` continues with the others"
_ALREADY_DELETED = "Some objects are already deleted; `up` records that, and continues"


def up(
    stack: str,
    *,
    phones_run: bool = False,
    yes: bool = False,
    refresh_first: bool = False,
    verbose: bool = False,
    unattended: bool = False,
    only: LimitedRun | None = None,
) -> int:
    """Creates or updates the lab, or ``only`` some of its stacks, and prints its web addresses.
    Returns the exit code."""
    lab = PulumiStack(name=stack, config_file=_lab_file(stack))
    if is_simulated(stack) and not phones_run:
        simulator.up(SimulatedLab(name=stack), _lab_file(stack))
    if current_layout().down_marker(stack).exists():
        unfinished_down.check(lab)
    # Nobody would commit an unattended run's edit, and a limited run would not deploy it.
    if not unattended and not only:
        backup_passwords.write_missing(lab)
    backup_passwords.before_up(lab)
    options = RunOptions(unattended=unattended, limit=only.limit.dump() if only else "")
    watch = PulumiRun(stack=stack, verbose=verbose, up_follows=refresh_first, options=options)
    watch.exclusions = only.arguments if only else ()
    status = _deploy(watch, yes=yes)
    if status is None or status < SIGNALLED:
        backup_passwords.after_up(lab)
    if status is None:
        return 1
    if status:
        if status < SIGNALLED:
            say(f"Is the cause unclear? {run_log.advice()}", file=sys.stderr)
        return status
    saved = lab.resources()
    if only:
        status = after_up.show(lab, recorded.parse(saved), only.limit.stacks)
        for note in only.notes:
            say(note)
        return status
    if secrets.has_definitions(saved):
        state = lab.read_state()
        secrets.remove_definitions(state)
        lab.replace_state(state)
    return after_up.show(lab, recorded.parse(saved))


def deploy(
    stack: str,
    options: RunOptions | None = None,
    *,
    app: str = "",
    yes: bool = False,
    verbose: bool = False,
    unattended: bool = False,
    if_declined: int = 1,
) -> int:
    """Runs `pulumi up`, without the steps around it in :func:`up`. Returns the exit code.
    ``options`` are those of the `update` that starts this run. With ``app``, all other edits wait.
    If the user declines a confirmation, the result is ``if_declined``.
    """
    only = None
    # The proxy is made from the hostnames of all stacks, so it cannot be deployed alone.
    if app and app not in PROXY_STACKS:
        try:
            only = limited.prepare(PulumiStack(name=stack, config_file=_lab_file(stack)), [app])
        except CloudletError as error:
            # `update` must put its lock file back, as after any other failure of the run.
            say(error, file=sys.stderr)
            run_log.failure("pulumi preview", error)
            return 1
    limit = only.limit.dump() if only else ""
    options = replace(options or RunOptions(), unattended=unattended, limit=limit)
    watch = PulumiRun(stack=stack, verbose=verbose, options=options)
    watch.exclusions = only.arguments if only else ()
    status = _deploy(watch, yes=yes)
    for note in only.notes if only and status == 0 else ():
        say(note)
    return if_declined if status is None else status


def _deploy(watch: PulumiRun, *, yes: bool) -> int | None:
    """Runs `pulumi up`. Returns the exit code, or None if the user declined a confirmation.

    At a terminal, the Pulumi program skips a Docker stack that needs a confirmation. If the user
    agrees, a second `pulumi up` deploys that stack.
    """
    if yes or watch.options.unattended or not sys.stdin.isatty():
        return _pulumi_up(replace(watch, options=replace(watch.options, yes=yes)))
    with tempfile.NamedTemporaryFile() as file:
        asking = replace(watch, options=replace(watch.options, question_file=file.name))
        status, question = _pulumi_up(asking), asking.question()
    if not question or status >= SIGNALLED:
        return status
    try:
        confirm(plain(question), yes=False)
    except OperationError:
        say("These services stay as they are.")
        return None
    options = replace(watch.options, agreed=question)
    return _pulumi_up(replace(watch, up_follows=False, options=options))


def _pulumi_up(watch: PulumiRun) -> int:
    """Runs `pulumi up`, with ``--refresh`` if ``watch.up_follows`` is set.

    Pulumi stops if it cannot refresh a resource, but saves the refreshed state of the other
    resources. This function then runs `pulumi up` again without a refresh, to repair the lab.
    It also runs it once more if Pulumi has only failed to delete objects that are already gone.
    """
    words = ("up", "--stack", watch.stack, *_NO_PROMPT, *_QUIET, *watch.exclusions)
    watch = replace(watch, may_repeat=True)
    status = pulumi(*words, *(["--refresh"] if watch.up_follows else []), watch=watch)
    if watch.up_follows and watch.read_failed and status < SIGNALLED:
        say(_REFRESH_INCOMPLETE)
        watch = replace(watch, up_follows=False)
        status = pulumi(*words, watch=watch)
    if watch.already_deleted and status < SIGNALLED:
        say(_ALREADY_DELETED)
        last = replace(watch, up_follows=False, may_repeat=False)
        return _record_deletions(watch.already_deleted, last) or pulumi(*words, watch=last)
    return status


def _record_deletions(urns: Sequence[str], watch: PulumiRun) -> int:
    """Removes deleted objects from Pulumi's state, and returns the exit code. The docker provider
    fails to delete a missing object, such as one whose first deletion got no reply.

    It refreshes nothing else, because the provider takes a secret, config or network for deleted
    after any error, and the swarm may still be unsteady.
    """
    targets = (f"--target={urn}" for urn in urns)
    return pulumi("refresh", "--stack", watch.stack, *_NO_PROMPT, *_QUIET, *targets, watch=watch)


def refresh(stack: str, *, before_up: bool, verbose: bool = False) -> int:
    """Refreshes Pulumi's state from the phones, and prints what changed. Returns the exit code.

    With the flag `before_up`, an unreadable phone is no error, because `up` may repair it.
    """
    watch = PulumiRun(stack=stack, verbose=verbose, up_follows=before_up)
    status = pulumi("refresh", "--stack", stack, *_NO_PROMPT, *_QUIET, watch=watch)
    if status and before_up and status < SIGNALLED:
        say(_REFRESH_INCOMPLETE)
        return 0
    return status


def has_state(layout: Layout) -> bool:
    """Returns whether a Pulumi state may exist. Without one, `down` need not install Pulumi."""
    return "PULUMI_BACKEND_URL" in os.environ or layout.state.is_dir()


def down(layout: Layout, stack: str, *, verbose: bool = False) -> int:
    """Destroys the lab, including simulated phones. Returns the exit code."""
    if not has_state(layout):
        # The first `up` starts simulated phones before Pulumi is installed.
        if _simulator_made(layout, stack):
            simulator.down(SimulatedLab(name=stack), only_own=True)
        else:
            say("There is no lab to remove")
        return 0
    watch = PulumiRun(stack=stack, verbose=verbose)
    status = pulumi("destroy", "--stack", stack, *_NO_PROMPT, "--suppress-progress", watch=watch)
    if status >= SIGNALLED:
        # After Ctrl-C, Pulumi may wrongly report that it deleted everything.
        say(
            f"`down` has not finished; run `{hint('down', stack=stack)}` again to remove the rest. "
            f"Do not run `pulumi stack rm`: it deletes Pulumi.{stack}.yaml",
            file=sys.stderr,
        )
    if status:
        return status
    layout.down_marker(stack).unlink(missing_ok=True)
    if is_simulated(stack):
        simulator.down(SimulatedLab(name=stack), only_own=True)
        _remove_host_keys(stack)
    done = f"Done. Pulumi.{stack}.yaml stays, and `{hint('up', stack=stack)}` makes the lab again"
    warning = "Do not run `pulumi stack rm`, which Pulumi names above: it deletes this file"
    # Only then has Pulumi written to the terminal itself, with no filter.
    is_advised = sys.stdout.isatty() and not watch.is_live
    say(f"{done}. {warning}" if is_advised else done)
    return 0


def clean(layout: Layout) -> int:
    """Removes the simulated lab ``dev`` and cloudlet's generated files. Returns the exit code.

    Raises:
        SetupError: a real lab needs these files.
    """
    for lab in new_passphrase.interrupted(layout.root):
        raise SetupError(
            f"a change of the passphrase of {lab} was interrupted; to end it, first run "
            f"`{hint('preview', stack=lab)}` with the same PULUMI_BACKEND_URL"
        )
    states = [file.name for file in used_state_files(layout.state)]
    if real := [
        name for name in states if not _simulator_made(layout, name.rpartition(".json")[0])
    ]:
        raise SetupError(
            f"{layout.state} has the state of labs that the simulator does not run "
            f"({', '.join(real)}), which they need. To remove such a lab, too, first run "
            f"`{hint('down', stack='<lab>')}`"
        )
    status = down(layout, DEFAULT_STACK) if clean_may_run_down(layout) else 0
    if not status:
        _remove_generated(layout.generated)
    return status


def _remove_generated(folder: Path) -> None:
    """Removes all but the generated PINs, which real phones keep even after `down`."""
    pins = folder / "pins"
    if not pins.is_dir():
        shutil.rmtree(folder, ignore_errors=True)
        return
    for path in {*folder.iterdir()} - {pins, folder / ".gitignore"}:
        if path.is_dir() and not path.is_symlink():
            shutil.rmtree(path, ignore_errors=True)
        else:
            path.unlink()
    say(f"{pins} stays, because it has phones' PINs; delete it once you have stored them")


def clean_may_run_down(layout: Layout) -> bool:
    """Returns whether `clean` removes the lab ``dev``, and not only files."""
    if "PULUMI_BACKEND_URL" in os.environ:
        # That backend may have somebody's real lab of the same name.
        return _simulator_made(layout, DEFAULT_STACK)
    # Even without phones, `down` stops a Docker engine that the simulator has started.
    return is_simulated(DEFAULT_STACK)


def _simulator_made(layout: Layout, stack: str) -> bool:
    """Returns whether the simulator has started this lab here, and has not removed it since."""
    return is_simulated(stack) and (layout.generated / "labs" / stack).exists()


def pulumi(*arguments: str, watch: PulumiRun) -> int:
    """Runs a Pulumi command, and waits for it to exit even after Ctrl-C. Returns its exit code."""
    lab = PulumiStack.named(watch.stack)
    # The command may have added secrets to the lab.
    lab.start_log()
    stored_keys.use_own_key(lab)
    if arguments[0] == "up":
        stored_keys.remove(lab)
    try:
        return watch.run(arguments)
    except (SetupError, UnreadableStateError) as error:
        # A caller such as `update` treats this like any other failure of the run.
        say(error, file=sys.stderr)
        run_log.failure(f"pulumi {arguments[0]}", error)
        return 1
    except KeyboardInterrupt:
        return INTERRUPTED


def _remove_host_keys(stack: str) -> None:
    """Removes the simulated phones' SSH host keys, which the command `adopt` wrote to the lab's
    configuration file. New simulated phones get different keys."""
    file = _lab_file(stack)
    text = file.read_text("utf-8") if file.is_file() else ""
    for phone in configuration.with_host_key(text, SimulatedLab(name=stack)):
        PulumiStack(name=stack, config_file=file).unset(f'cloudlet:phones["{phone}"].hostKey')
        say(f"{file.name}: removed phones.{phone}.hostKey, because this phone is gone")


def _lab_file(stack: str) -> Path:
    usual = lab_folder() / f"Pulumi.{stack}.yaml"
    return Path(os.environ.get("PULUMI_OPTION_CONFIG_FILE", usual))
