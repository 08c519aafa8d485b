"""Loads one stack from its compose files on this computer."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from components import compose
from components.base import missing_content, user_files
from components.compose import Origin, StackSpec
from components.compose.checks.compose_differences import unmade_folders, unread_files
from components.config.paths import portable

from .app_folder import AppFolder
from .last_deployment import NOTHING, LastDeployment


@dataclass(frozen=True, kw_only=True)
class StackSource:
    """A stack's files and variables. With ``as_compose``, the files mean what they do to `docker
    compose`; otherwise, to `docker stack deploy`. Messages show paths relative to ``root``."""

    name: str
    files: Sequence[Path]
    as_compose: bool
    variables: Mapping[str, str]
    origins: Mapping[str, Origin]
    folder: AppFolder
    root: Path
    last: LastDeployment = NOTHING

    def unused(self, names: Iterable[str]) -> list[str]:
        """Returns warnings about those of the variables ``names`` that no file uses, and about
        files that only `docker compose` would read."""
        text_by_path = {self.folder.path_of(file): text_of(file, self.root) for file in self.files}
        users, unread = [*text_by_path.values()], list[str]()
        if not self.as_compose:
            unread += unread_files(self.name, text_by_path, self.variables, self.folder)
        elif (env := self.files[0].with_name(".env")).is_file():
            users.append(text_of(env, self.root))
        return [*unread, *compose.unused_variables(self.name, users, names)]

    def load(self, *, builds: bool) -> StackSpec:
        """Raises ComposeError; also for a service with ``build``, unless ``builds`` is true."""
        if self.as_compose:
            paths = [self.folder.path_of(file) for file in self.files]
            return compose.load_compose(
                paths,
                stack=self.name,
                variables=self.variables,
                disk=self.folder,
                imports=True,
                known_folders=self.last.folders,
                builds=builds,
                origins=self.origins,
            )
        files = [
            compose.ComposeFile(source=portable(file, self.root), text=text_of(file, self.root))
            for file in self.files
        ]
        spec = compose.load_files(
            files,
            stack=self.name,
            variables=self.variables,
            read=self.folder.read,
            builds=builds,
            origins=self.origins,
        )
        return replace(spec, warnings=(*spec.warnings, *unmade_folders(spec)))


def text_of(file: Path, root: Path) -> str:
    """Returns the text of a file. Raises ComposeError if it cannot be read."""
    try:
        data = user_files.read_bytes(file)
        if not (what := missing_content.why_unusable(data)):
            return user_files.decoded(data)
    except UnicodeDecodeError:
        what = "is not UTF-8 text; save it as UTF-8"
    except OSError as error:
        what = f"cannot be read: {error.strerror}"
    raise compose.ComposeError((f"{portable(file, root)}: {what}",))
