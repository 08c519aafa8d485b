"""The git clone from which `follow` deploys. No step here discards an edit or a commit."""

import os
import re
import shlex
import shutil
import subprocess
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Final, Self

from cloudlet.operations.errors import OperationError
from components.history.origin import FOLLOWER_SUBJECT

from . import former_submodules, subjects

GIT_TIMEOUT_SECONDS: Final = 600
_IDENTITY: Final = ("-c", "user.name=cloudlet", "-c", "user.email=cloudlet@localhost")
# No timer can unlock a key for signing.
_UNSIGNED: Final = ("-c", "commit.gpgSign=false", "-c", "push.gpgSign=false")
# Some of git's errors quote a URL with its token, which may stand in place of the user name.
_LOGIN_IN_URL: Final = re.compile(r"(?<=://)[^/\s]+@")
_GIT_FAILED: Final = "a git command has failed in the clone"


class CloneError(OperationError):
    """A step in the clone has failed. ``summary`` goes to the monitoring service, so it has no
    path, URL or output of git."""

    def __init__(self, message: str, *, summary: str) -> None:
        super().__init__(message)
        self.summary = summary


class FetchError(CloneError):
    """The remote has not answered, or has refused. A later round may succeed."""


@dataclass(frozen=True, kw_only=True)
class Clone:
    """The clone around ``folder``. Its branch follows the branch ``branch`` of ``remote``."""

    folder: Path
    remote: str
    branch: str

    @classmethod
    def around(cls, folder: Path) -> Self:
        """Raises OperationError if ``folder`` is in no clone, or its branch follows none."""
        try:
            remotes = _git(folder, "remote", summary="git finds no usable repository in the folder")
        except CloneError as error:
            if any((place / ".git").exists() for place in (folder, *folder.parents)):
                raise
            raise CloneError(
                f"{error}. Push the lab's folder to a repository, and follow from a `git clone` "
                "of it",
                summary=error.summary,
            ) from None
        # A branch without a commit has no name yet.
        head = _git(folder, "rev-parse", "--revs-only", "--symbolic-full-name", "HEAD") or "HEAD"
        fields = "--format=%(upstream:remotename) %(upstream:remoteref)"
        match _git(folder, "for-each-ref", fields, head).split():
            case [remote, branch]:
                return cls(folder=folder, remote=remote, branch=branch)
            case _ if not remotes:
                raise CloneError(
                    f"the repository of {folder} has no remote; run `git remote add origin URL` "
                    "there, and `git push --set-upstream origin BRANCH`",
                    summary="the repository has no remote",
                )
            case _:
                raise CloneError(
                    f"{folder} is on no branch that has a remote branch; run `git switch BRANCH` "
                    "there, or `git push --set-upstream origin BRANCH` for a new one",
                    summary="the clone follows no remote branch",
                )

    def head(self) -> str:
        return self._git("rev-parse", "HEAD")

    def commit(self, lock: Path, others: Sequence[Path] = ()) -> None:
        """Commits the lock file and the other files, if they have changed, and nothing else."""
        top, files = self._top(), [lock, *others]
        inside = [str(file) for file in map(Path.resolve, files) if file.is_relative_to(top)]
        if not inside:
            return
        # A missing lock file is somebody's edit, and its conflict markers are no result.
        changed = [
            str(top / path)
            for state, path in self._status("--untracked-files=all", "--", *inside)
            if not {"D", "U"} & {*state} and state != "AA"
        ]
        if changed:
            self._git("add", "--", *changed)
            words = "record the files that `up` has written"
            if str(lock := lock.resolve()) in changed:
                words = subjects.describe(self._committed(lock), lock.read_text("utf-8", "replace"))
            subject = f"{FOLLOWER_SUBJECT} {words}"
            self._as_author("commit", "--no-verify", "--message", subject, "--", *changed)

    def pull(self, lock: Path) -> None:
        """Merges the remote branch. Raises OperationError if the result would differ from that
        branch in more than the commits of `follow`."""
        self._refuse_edits("--ignore-submodules=all")
        fetch = ("fetch", "--quiet", "--prune", "--no-recurse-submodules", self.remote)
        try:
            self._git(*fetch)
        except CloneError as error:
            summary = "git cannot fetch from the remote; a later round tries again"
            raise FetchError(str(error), summary=summary) from None
        self._refuse_missing_branch()
        commits = self._git("log", "--format=%h %s", "@{upstream}..HEAD").splitlines()
        if foreign := [
            line for line in commits if not line.partition(" ")[2].startswith(FOLLOWER_SUBJECT)
        ]:
            raise CloneError(
                f"{self.remote} lacks the commit {foreign[0]!r} of {self.folder}, so nothing was "
                "deployed. If somebody made it there, push it. If the history was rewritten, "
                f"{self._how_to_reset(lock)}",
                summary="the clone has a commit that its remote branch lacks",
            )
        for folder in former_submodules.ending(_git, self._top(), "@{upstream}"):
            _remove_former_submodule(folder)
            # As a submodule that is not checked out, it is no edit if the merge fails.
            folder.mkdir()
        try:
            # Unlike a rebase, a merge never checks out an older lock file on its way.
            message = f"--message={FOLLOWER_SUBJECT} merge {self.remote}"
            self._as_author(
                "merge", "--ff", "--no-overwrite-ignore", "--no-verify", message, "@{upstream}"
            )
        except OperationError as error:
            with suppress(OperationError):
                self._git("merge", "--abort")
            raise CloneError(
                f"{error}\nNothing was deployed. Run `git pull --no-rebase` in {self.folder}, "
                "resolve what it reports, and push the result",
                summary="git cannot merge the remote branch",
            ) from None

    def check_out_submodules(self) -> None:
        self._git("submodule", "--quiet", "sync", "--recursive")
        update = ("submodule", "--quiet", "update", "--init", "--recursive", "--checkout")
        self._git(*update, summary="git cannot check out the submodules")
        for folder in former_submodules.left_behind(_git, self._top()):
            _remove_former_submodule(folder)
        self._refuse_edits("--ignore-submodules=untracked")

    def push(self) -> None:
        """Pushes the commits that the remote branch lacks, if there are any."""
        if self._git("rev-list", "@{upstream}..HEAD"):
            try:
                self._git("push", "--quiet", self.remote, f"HEAD:{self.branch}")
            except OperationError as error:
                raise CloneError(
                    f"{error}\nThe lock file is committed in {self.folder}, and the next round "
                    "pushes it again. If this repeats, allow that computer to push to the branch",
                    summary="git cannot push the lock file",
                ) from None

    def _committed(self, file: Path) -> str:
        """Returns the file's text in the last commit; empty if that lacks it."""
        entry = self._git("ls-tree", "HEAD", "--", str(file)).split()
        return self._git("cat-file", "blob", entry[2]) if entry else ""

    def _top(self) -> Path:
        return Path(self._git("rev-parse", "--show-toplevel"))

    def _refuse_missing_branch(self) -> None:
        head = self._git("symbolic-ref", "HEAD")
        upstream = self._git("for-each-ref", "--format=%(upstream)", head)
        if upstream not in self._git("for-each-ref", "--format=%(refname)", upstream).split():
            raise CloneError(
                f"{self.remote} has no branch {self.branch.removeprefix('refs/heads/')} any more, "
                "so nothing was deployed. If it was renamed, run `git branch "
                f"--set-upstream-to={self.remote}/NEW_NAME` in {self.folder}",
                summary="the remote no longer has the followed branch",
            )

    def _how_to_reset(self, lock: Path) -> str:
        kept = f"before-{self.head()[:8]}"
        commands = f"git branch {kept} && git reset --hard @{{upstream}}"
        if lock.exists():
            commands += (
                f" && git checkout {kept} -- {shlex.quote(os.path.relpath(lock, self.folder))}"
            )
        return f"follow the new one, and keep the deployed versions: `{commands}`"

    def _refuse_edits(self, submodules: str) -> None:
        if edited := [path for _, path in self._status("--untracked-files=no", submodules)]:
            raise CloneError(
                f"{self.folder} has uncommitted edits in {', '.join(edited)}, so nothing was "
                "deployed; commit and push them, or discard them with `git restore`",
                summary="the clone has uncommitted edits",
            )

    def _status(self, *options: str) -> list[tuple[str, str]]:
        entries = self._git("status", "--porcelain", "-z", "--no-renames", *options).split("\0")
        return [(entry[:2], entry[3:]) for entry in entries if entry]

    def _as_author(self, *words: str) -> None:
        has_identity = self._git("config", "--default=", "user.email")
        self._git(*(() if has_identity else _IDENTITY), *words)

    def _git(self, *words: str, summary: str = _GIT_FAILED) -> str:
        return _git(self.folder, *words, summary=summary)


def _remove_former_submodule(folder: Path) -> None:
    if former_submodules.has_own_content(_git, folder):
        raise CloneError(
            f"{folder} is no longer a submodule, but has edits or files of its own, so nothing was "
            "deployed; move those that you need, and delete the folder",
            summary="a former submodule has edits or files of its own",
        )
    shutil.rmtree(folder)


def _git(folder: Path, *words: str, summary: str = _GIT_FAILED) -> str:
    try:
        done = subprocess.run(
            ["git", "-C", str(folder), *_UNSIGNED, *words],
            env=os.environ | {"GIT_TERMINAL_PROMPT": "0"},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            timeout=GIT_TIMEOUT_SECONDS,
            check=False,
        )
    except FileNotFoundError:
        raise CloneError(
            "cloudlet needs git to follow a branch; install it", summary="git is not installed"
        ) from None
    except subprocess.TimeoutExpired:
        raise CloneError(
            f"git has not ended within {GIT_TIMEOUT_SECONDS} s", summary=summary
        ) from None
    if done.returncode:
        reason = os.fsdecode(done.stderr or done.stdout).strip().removeprefix("fatal: ")
        raise CloneError(f"git: {_LOGIN_IN_URL.sub('', reason)}", summary=summary)
    return os.fsdecode(done.stdout).removesuffix("\n")
