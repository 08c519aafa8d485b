"""Previews a lab whose state this computer cannot read, by comparing its files with a commit's.

Both sides are previewed in a temporary folder, with a temporary backend.
"""

import json
import os
import shutil
import tempfile
from dataclasses import replace
from pathlib import Path

from cloudlet.lab_file import lab_writes, lab_yaml
from cloudlet.lab_file.lab_location import file_backend, parse_invocation, state_file
from cloudlet.operations import passphrase
from cloudlet.operations.errors import OperationError
from cloudlet.operations.pulumi_cli import ROOT, PulumiStack
from cloudlet.pulumi_run.environment import PASSPHRASES, pulumi_environment
from cloudlet.pulumi_run.events import Diagnostic
from components.base import user_files
from components.compose.build_names import commit_name
from components.config.fields import from_root
from components.history import origin
from components.project.layout import current_layout
from components.services.specs.spec_changes import NOT_KNOWN_YET

from . import comparison, placeholders, preview
from .comparison import Creation
from .git_copy import Repository
from .model import Plan


def run(stack: PulumiStack, revision: str) -> tuple[Plan, int]:
    """Returns the plan against the lab's state if there is one, and else against ``revision``, with
    Pulumi's exit code. Raises OperationError if git or the backend fails."""
    repository = Repository.around(ROOT)
    commit = repository.commit(revision)
    is_locked = passphrase.is_lacking(stack)
    if not is_locked and _has_state(stack):
        return preview.run(stack.name)
    if stack.config_file:
        raise OperationError(f"only Pulumi.{stack.name}.yaml can be compared with a commit")
    warnings: list[str] = []
    if os.environ.get("PULUMI_BACKEND_URL") and not is_locked:
        warnings.append(
            f"the backend has no state of the lab {stack.name}; if the lab runs, correct "
            "PULUMI_BACKEND_URL"
        )
    base, head, remarks = _both(repository, commit, stack, is_locked=is_locked)
    if base.status and not head.status:
        failed = preview.from_events(stack.name, base.events, base.printed, status=base.status)
        warnings.append(
            f"{commit} has an error, so the whole lab counts as new: {failed.errors[0]}"
        )
        base = Creation()
    old, new = _build_names(repository, commit, stack)
    plan = comparison.plan(stack.name, replace(base, builds=old), replace(head, builds=new))
    plan = replace(plan, base=commit, warnings=(*warnings, *remarks, *plan.warnings))
    return plan, head.status or int(bool(plan.errors))


def _build_names(repository: Repository, commit: str, stack: PulumiStack) -> tuple[str, str]:
    """Returns the names for the builds of ``commit``, and for those of the working tree."""
    old = commit_name(repository.commit(commit, is_whole=True), has_edits=False)
    head = repository.commit("HEAD", is_whole=True)
    new = commit_name(head, has_edits=origin.has_edits(stack.file))
    # Equal names would hide a change.
    return old, NOT_KNOWN_YET if new == old else new


def _has_state(stack: PulumiStack) -> bool:
    backend = file_backend(pulumi_environment(current_layout(), stack=stack.name))
    project = parse_invocation(("preview", "--stack", stack.name), ROOT).project
    if backend and state_file(ROOT / backend, project, stack.name) is None:
        return False
    return bool(stack.size())


def _both(
    repository: Repository, commit: str, stack: PulumiStack, *, is_locked: bool
) -> tuple[Creation, Creation, list[str]]:
    """Returns the previews of the commit and of the working tree, and warnings about them."""
    with tempfile.TemporaryDirectory(prefix="cloudlet-preview-") as temporary:
        # Both sides have the same path, because inputs may contain it.
        root = Path(temporary).resolve()
        top = repository.place_below(root)
        copy = replace(stack, config_file=top / stack.file.relative_to(repository.top))
        repository.copy(top, commit)
        hides = is_locked or not passphrase.have_same(stack, copy if copy.file.exists() else stack)
        base = _creation(copy, root, hides_secrets=hides) if copy.file.exists() else Creation()
        shutil.rmtree(top)
        repository.copy(top, None)
        head = _creation(copy, root, hides_secrets=hides)
    warning = (
        "without a passphrase that opens both versions, secrets were compared in their encrypted "
        "form, and certificates were left out"
    )
    return base, head, [warning] if hides else []


def _creation(stack: PulumiStack, root: Path, *, hides_secrets: bool) -> Creation:
    folder = stack.file.parent
    if folder.resolve() != folder:
        raise OperationError("git ignores the project's folder; commit the lab's files first")
    if mistake := lab_yaml.mistake(stack.file):
        return Creation(printed=mistake, status=1)
    variables = {"PULUMI_BACKEND_URL": (folder / ".empty-state").as_uri()}
    text = _with_paths_below(root, user_files.read_text(stack.file))
    # The file may be a link to the original.
    stack.file.unlink()
    stack.file.write_text(placeholders.for_secrets(text) if hides_secrets else text, "utf-8")
    if hides_secrets:
        variables[PASSPHRASES[0]] = placeholders.PHRASE
    elif file := os.environ.get(PASSPHRASES[1]):
        variables[PASSPHRASES[1]] = str(Path(file).absolute())
    # Events never have secrets, so only the saved plan shows whether one has changed. Its file has
    # no name, and vanishes even if this process is killed.
    with tempfile.TemporaryFile() as saved:
        os.set_inheritable(saved.fileno(), True)
        options = (f"--cwd={folder}", "--show-secrets", f"--save-plan=/dev/fd/{saved.fileno()}")
        events, printed, status = preview.events_of(stack.name, options, variables, str(root))
        saved.seek(0)
        # Messages name the user's files, not their copies.
        events = [
            replace(event, text=event.text.replace(str(root), ""))
            if isinstance(event, Diagnostic)
            else event
            for event in events
        ]
        made = Creation(events, printed=printed, status=status)
        return made if status else comparison.with_saved_plan(made, json.load(saved))


def _with_paths_below(root: Path, text: str) -> str:
    """Returns the lab config in which absolute paths of stacks lead to the copies."""
    paths = (
        (node, from_root(Path(), node.value))
        for key, node in lab_writes.scalars(text).items()
        if key[1:2] == ("lock",) or key[1:4:2] in (("stacks", "file"), ("stacks", "compose"))
    )
    return lab_writes.replaced(
        text, ((at, json.dumps(f"{root}{path}")) for at, path in paths if path.is_absolute())
    )
