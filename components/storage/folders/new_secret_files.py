"""Makes git ignore the new secret files and imported data of a Pulumi program's stacks."""

import os
from collections.abc import Iterator, Mapping
from pathlib import Path

import pulumi

from components.base.secret_names import editor_copies, is_secret_file
from components.compose import StackSpec
from components.compose.report import one_line
from components.compose.translation.disk import GitError
from components.config.paths import portable
from components.project import run_options, template_origin
from components.pulumi_compat import is_mocked

from . import git_files, secret_rules


def ignore(compose_files: Mapping[str, Path], specs: Mapping[str, StackSpec], root: Path) -> None:
    """Makes git ignore each stack's secret files and imported data that `git add` would take.
    ``compose_files`` has each stack's first file. Raises ComposeError if git would still take one.

    Call it before a build context is read, which may contain the edited .gitignore.
    """
    # An edit would keep an unattended run's clone from following its branch.
    if pulumi.runtime.is_dry_run() or is_mocked() or run_options.current().unattended:
        return
    root = root.resolve()
    try:
        new = {root / path for path in git_files.untracked(root)}
    except GitError:
        # Then git cannot add anything here, either.
        return
    for name, first in compose_files.items():
        # The files of a template have only placeholders.
        if not new or name not in specs or template_origin.of_file(first):
            continue
        for file in sorted(_secret_files(new, first.parent.resolve(), specs[name], root)):
            _ignore(file, name, root)
            new.remove(file)
        for folder in secret_rules.pure_imports(specs[name], first):
            with secret_rules.explaining(shown := portable(folder, root)):
                if secret_rules.ignore_import(folder, root):
                    pulumi.warn(one_line(f"git now ignores {shown}, which has the data of {name}"))


def _secret_files(new: set[Path], folder: Path, spec: StackSpec, root: Path) -> Iterator[Path]:
    """Yields those ``new`` files that the stack names as secret, or has under a secret's name."""
    # Git stores a link, and not the content of its target.
    named = {Path(os.path.realpath(folder / file)) for file in (".env", *spec.secret_files)}
    mounted = (Path(mount.source or mount.place) for mount in spec.data_folders if mount.has_files)
    # The project's own folder also has the files of other stacks.
    tops = [top for top in (folder, *map(Path.resolve, mounted)) if not root.is_relative_to(top)]
    for file in new:
        if file in named or (
            is_secret_file(file.name)
            and any(map(file.is_relative_to, tops))
            and not template_origin.is_beside_template(file)
        ):
            yield file


def _ignore(file: Path, stack: str, root: Path) -> None:
    with secret_rules.explaining(shown := str(file.relative_to(root))):
        secret_rules.note_unlisted(file, root)
        for path in (file, *editor_copies(file)):
            secret_rules.ignore(path, root)
    copy = f"another computer that deploys {stack} needs a copy"
    pulumi.warn(one_line(f"git now ignores {shown}; {copy}"))
