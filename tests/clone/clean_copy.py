"""Moves a run of pytest from a used clone into a copy without the user's files.

A clone is also a Pulumi project. Each command that a test starts there would run the user's
`__main__.py`, read the user's labs, and write into their logs.
"""

import fcntl
import itertools
import os
import shutil
import sys
from contextlib import suppress
from pathlib import Path

from tests.clone import examples

IN_PLACE = "CLOUDLET_TESTS_IN_PLACE"
# With the examples, these are all that cloudlet's repository has.
SOURCE = (
    *(".ci", ".github", "bench", "cloudlet", "components", "docs", "lab", "lab_template"),
    *("load_test", "tests", "tools"),
    *(".gitattributes", ".gitignore", ".shellcheckrc", "CONTRIBUTING.md", "LICENSE", "Makefile"),
    *("README.md", "CHANGELOG.md", "pyproject.toml", "requirements.txt"),
)
_OF_LABS = ("Pulumi.*.yaml", "apps/*", "backups/[!.]*", ".cloudlet/state/.pulumi/stacks/*/*")
# The simulator stays one: make starts Docker and removes the tests' labs from the clone itself.
_SHARED_FOLDERS = (".cloudlet/cache", ".cloudlet/labs", ".cloudlet/shared-labs")
_SHARED_WHILE_RUNNING = (".cloudlet/engine", ".cloudlet/lab.lock")
_SHARED_IF_INSTALLED = (".git", ".venv", ".cloudlet/go")
_PULUMI = (".cloudlet/bin", ".cloudlet/pulumi/plugins")
_PULUMIS_REPORT = ".cloudlet/toolchain"


def users_files(root):
    """Lists the files that show that somebody has used this clone."""
    found = {file.relative_to(root) for pattern in _OF_LABS for file in root.glob(pattern)}
    return [*examples.differences(root), *sorted(found - {*map(Path, examples.PLACES)})]


def restart_if_used(config):
    """Replaces this process by the same pytest command in a copy, if the clone has been used."""
    root = examples.ROOT
    used = [] if os.environ.get(IN_PLACE) else users_files(root)
    # Some tests write a lab's file, which must not move pytest's own child processes.
    os.environ[IN_PLACE] = "1"
    if not used:
        return
    if capture := config.pluginmanager.getplugin("capturemanager"):
        capture.stop_global_capturing()
    copy = _reserve(root / ".cloudlet/tests")
    print(f"Testing in {copy.relative_to(root)}, without your own files, such as {used[0]}")
    sys.stdout.flush()
    try:
        write_source(root, copy)
    except FileNotFoundError as error:
        sys.exit(f"The tests need the shipped examples: {error}")
    _share_tools(root, copy)
    here = config.invocation_params.dir

    def moved(word):
        path = Path(os.path.normpath(here / word))
        is_source = path == root or path.is_relative_to(root / "tests")
        return str(copy / path.relative_to(root)) if is_source else str(path)

    paths = config.getoption("file_or_dir")
    words = [moved(word) if word in paths else word for word in config.invocation_params.args]
    if not paths and here != root:
        words.append(moved("."))
    os.chdir(copy)
    os.execv(sys.executable, [sys.executable, "-m", "pytest", *words])


def write_source(root, copy):
    """Gives `copy` the present source of the clone `root`, and the shipped examples."""
    _empty(copy)
    compiled = shutil.ignore_patterns("__pycache__")
    for name in SOURCE:
        if (root / name).is_dir():
            shutil.copytree(
                root / name, copy / name, symlinks=True, ignore=compiled, dirs_exist_ok=True
            )
        elif (root / name).exists():
            shutil.copy2(root / name, copy)
    for name, file in examples.copies(root).items():
        (copy / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy2(file, copy / name)
    for program in examples.programs(root).values():
        program.copy(root, copy)


def _share_tools(root, copy):
    (copy / ".cloudlet").mkdir(exist_ok=True)
    for name in _SHARED_FOLDERS:
        (root / name).mkdir(parents=True, exist_ok=True)
    installed = [name for name in _SHARED_IF_INSTALLED if (root / name).exists()]
    for name in (*_SHARED_FOLDERS, *_SHARED_WHILE_RUNNING, *installed):
        (copy / name).symlink_to(root / name)
    # Hard links, because the copy replaces the launchers in these folders with its own.
    for name in _PULUMI:
        if (root / name).exists():
            shutil.copytree(root / name, copy / name, copy_function=os.link, dirs_exist_ok=True)
    with suppress(FileNotFoundError):
        shutil.copy(root / _PULUMIS_REPORT, copy / _PULUMIS_REPORT)


def _empty(folder):
    """Keeps only compiled modules, because pytest needs long to compile all tests."""
    for path in folder.iterdir():
        if path.is_symlink() or not path.is_dir():
            path.unlink()
        elif path.name not in ("__pycache__", ".pytest_cache"):
            _empty(path)
            if not any(path.iterdir()):
                path.rmdir()


def _reserve(folder):
    """Returns a folder that no other run uses, and locks it until this process ends."""
    for number in itertools.count():
        copy = folder / str(number)
        copy.mkdir(parents=True, exist_ok=True)
        lock = os.open(f"{copy}.lock", os.O_RDWR | os.O_CREAT, 0o644)
        with suppress(BlockingIOError):
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            os.set_inheritable(lock, True)
            break
    return copy
