"""Runs the short `pulumi` commands with which cloudlet prepares a Pulumi stack."""

import json
import shutil
import subprocess
import tempfile
from collections.abc import Generator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import Any, Self

from cloudlet.errors import SetupError
from cloudlet.lab_file.lab_location import DEFAULT_STACK, Invocation, file_backend, state_file
from components.project import run_log
from components.project.folder import PROJECT_FILE
from components.state import saved_state

from . import exports
from .environment import PASSPHRASES, absolute_paths


@dataclass(frozen=True)
class PulumiCli:
    """Runs short `pulumi` commands. `about` names the Pulumi project and stack."""

    program: str
    environment: dict[str, str]
    about: Invocation

    @property
    def stack(self) -> str:
        return self.about.stack or DEFAULT_STACK

    @property
    def backend(self) -> str:
        return self.environment["PULUMI_BACKEND_URL"]

    @property
    def state_folder(self) -> Path | None:
        """The folder of a `file://` backend."""
        folder = file_backend(self.environment)
        return folder and self.about.directory / folder

    def state_file(self) -> Path | None:
        return self.state_folder and state_file(self.state_folder, self.about.project, self.stack)

    def with_variables(self, **variables: str) -> Self:
        return replace(self, environment=self.environment | variables)

    def run(self, *arguments: str, given: str = "") -> subprocess.CompletedProcess[str]:
        if not {"export", "config"} & {*arguments[:3]}:
            exports.forget()
        done = subprocess.run(
            [self.program, *arguments],
            cwd=self.about.directory,
            env=self.environment,
            # Bytes, because text mode would turn a secret's carriage returns into newlines.
            input=given.encode(errors="surrogateescape"),
            capture_output=True,
            check=False,
        )
        texts = (output.decode(errors="replace") for output in (done.stdout, done.stderr))
        return subprocess.CompletedProcess(arguments, done.returncode, *texts)

    def call(self, *arguments: str, given: str = "") -> str:
        """Returns the command's output. Raises SetupError if it fails."""
        done = self.run("--non-interactive", *arguments, given=given)
        if done.returncode != 0:
            reason = " ".join((done.stderr or done.stdout).split())
            raise SetupError(f"pulumi {' '.join(arguments[:2])} failed: {reason}")
        return done.stdout

    def read_state(self) -> saved_state.State | None:
        """Works like :func:`saved_state.read`."""
        words = ("stack", "export", "--non-interactive", "--stack", self.stack)
        export = partial(self.run, *words)
        if self.state_folder:
            file = self.state_file()
            return file and saved_state.read(self.stack, file, export)
        read = partial(saved_state.read, self.stack, None, export)
        return exports.once(self.backend, self.stack, read)

    def has_stack(self) -> bool:
        """Raises UnreadableStateError if the backend does not answer."""
        return bool(self.state_file() if self.state_folder else self.read_state())

    @contextmanager
    def on_copy(self, file: Path) -> Generator[Self]:
        """Yields a CLI in a temporary project, whose lab has a copy of ``file``. The subcommands
        of `pulumi stack` have no option --config-file."""
        project = self.about.directory
        environment = self.environment | absolute_paths(self.environment, project, project)
        environment.pop(run_log.CONFIG_FILE, None)
        with tempfile.TemporaryDirectory(prefix="cloudlet-") as folder:
            about = replace(self.about, directory=Path(folder), config_file=None)
            shutil.copyfile(project / PROJECT_FILE, about.directory / PROJECT_FILE)
            shutil.copyfile(file, about.lab_file)
            yield replace(self, environment=environment, about=about)

    @contextmanager
    def on_state(self, file: Path, state: Mapping[str, Any]) -> Generator[Self]:
        """Works like :meth:`on_copy`, with a temporary backend that has ``state``. Pulumi decrypts
        only a state that is in a backend."""
        with self.on_copy(file) as copy:
            trial = copy.with_variables(PULUMI_BACKEND_URL=copy.about.directory.as_uri())
            if trial.environment.keys().isdisjoint(PASSPHRASES):
                # A new local stack needs one, although the import brings its own secrets provider.
                trial = trial.with_variables(PULUMI_CONFIG_PASSPHRASE="unused")
            trial.call("stack", "init", "--no-select", "--stack", self.stack)
            trial.call("stack", "import", "--stack", self.stack, given=json.dumps(state))
            yield trial
