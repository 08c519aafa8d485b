import shlex
from pathlib import Path

import click

from cloudlet import project, requirement, shipped_files
from cloudlet.cli.root import Section, command
from cloudlet.errors import SetupError
from cloudlet.lab_file import lab_files
from cloudlet.terminal.printing import say
from components.project import stack_settings
from components.project.folder import project_folder
from components.project.hints import hint


@command(Section.LAB)
@click.option("--ci", is_flag=True, help="In an existing project: pin this cloudlet for CI.")
@click.option("--upgrade", is_flag=True, help="In an existing project: renew unedited files.")
def run(ci: bool, upgrade: bool) -> None:
    """Create a Pulumi project for your labs in this folder."""
    try:
        if upgrade:
            _upgrade()
        if ci:
            print(f"wrote {', '.join(project.write_for_ci(Path.cwd()))}")
        if not (ci or upgrade):
            _create()
    except PermissionError as error:
        raise SetupError(f"cannot write {error.filename}; check its permissions") from None


def _upgrade() -> None:
    written, edited = project.upgrade(Path.cwd())
    print("\n".join(f"wrote {name}" for name in written) or "No unedited file has a newer version.")
    for name in edited:
        diff = shlex.join(("diff", name, str(shipped_files.TEMPLATE / name)))
        say(f"kept your {name}; it may need changes that `{diff}` shows")
    if not any(map(lab_files.is_lab_file, stack_settings.files_in(Path.cwd()))):
        say(f"warning: found no lab in {Path.cwd()}; check that this is the folder of your labs")
    if requirement.is_kept(Path.cwd()):
        say(
            f"warning: kept cloudlet's line in {requirement.FILE}, because CI cannot install from "
            "this checkout; write the new version there"
        )
    stacks = shipped_files.TEMPLATE / "stacks"
    say(f"For a stack that this project lacks, copy it with `cp -RL` from {stacks}")
    if written:
        say(
            f"A newer image may migrate its data. Before `{hint('up')}`, run `{hint('preview')}` "
            f"and `{hint('backup')}`."
        )


def _create() -> None:
    outer = project_folder()
    written = project.write_project(Path.cwd())
    print(f"wrote {', '.join(written)}")
    if outer:
        print(f"warning: this folder is inside the project {outer}; commands here use the new one")
    if "__main__.py" not in written:
        print("warning: kept your __main__.py; it must call deploy() of cloudlet.program")
    print(f"`{hint('up')}` makes the simulated lab dev.")
    print(f"`{hint('new-lab', name='NAME')}` writes the file of a lab of real phones.")
