"""What a command of cloudlet passes to the Pulumi program and its providers."""

import json
import os
from dataclasses import asdict, dataclass
from typing import Final

VARIABLE: Final = "CLOUDLET_RUN_OPTIONS"
# The stacks that are deployed whatever the version check finds. It is a
# variable of its own, because users of plain `pulumi` set it.
FORCE: Final = "CLOUDLET_FORCE"
# Likewise, the mirrors' volumes that lose the files which `up` would keep.
PRUNE: Final = "CLOUDLET_PRUNE"
# Likewise, the stacks and services whose anonymous volumes are filled from their images again.
RENEW: Final = "CLOUDLET_RENEW"
# Likewise, the phones of an own program whose `cleanup` may delete their volumes.
CLEANUP: Final = "CLOUDLET_CLEANUP"


@dataclass(frozen=True, kw_only=True)
class RunOptions:
    """The options of one Pulumi run. A run of plain `pulumi` has the defaults."""

    command: str = ""
    """Pulumi's command, such as ``up``."""
    is_live: bool = False
    """Whether cloudlet's live display replaces Pulumi's, and so overwrites status lines."""
    is_redirected: bool = False
    """Whether Pulumi's stdout is no terminal."""
    logs_events: bool = False
    """Whether the command logs Pulumi's events, which have all errors of program and providers."""
    for_plan: bool = False
    """Whether the command prints a plan. Providers then print no line that it would repeat."""
    previews_command: bool = False
    """Whether this previews cloudlet's own `up`, which first generates the missing secrets."""
    copy_root: str = ""
    """In a comparison with a commit, the folder below which each file has its original path."""
    updating: str = ""
    """The stack whose `update` has started this run."""
    update_began: int = 0
    """If that run installs new images, the Unix time for the names of its backups."""
    long_starts: str = ""
    """The services whose health check must then allow for a migration, separated by spaces."""
    is_undoing: bool = False
    """Whether it returns to the old images, after their volumes have got the old data."""
    question_file: str = ""
    """Set if the user can answer. The program has no terminal, so it writes its question here."""
    yes: bool = False
    """Whether the user has answered every question in advance."""
    unattended: bool = False
    """Whether every question is answered with no."""
    agreed: str = ""
    """The questions of the run before this one, to which the user has said yes."""
    renewed: str = ""
    """The services whose volumes the command's earlier runs have renewed, separated by spaces."""
    renewal_log: str = ""
    """The file to which a provider adds the name of each service whose volumes it has renewed."""
    limit: str = ""
    """Set if the user has named stacks; :func:`run_limit.current` reads it."""
    state_file: str = ""
    """The Pulumi stack's state, if it is a local file."""

    @property
    def may_remove_many(self) -> bool:
        """Whether ``yes`` covers a folder's large deletion. That of an update is about images."""
        return self.yes and not self.updating

    def variables(self) -> dict[str, str]:
        return {VARIABLE: json.dumps(asdict(self))}


def forced() -> list[str]:
    """Returns the stacks that ``up --force`` has named."""
    return os.environ.get(FORCE, "").replace(",", " ").split()


def pruned() -> list[str]:
    """Returns the volumes that ``up --prune`` has named."""
    return os.environ.get(PRUNE, "").replace(",", " ").split()


def cleaned() -> list[str]:
    """Returns the phones of an own program that may lose their volumes when they are removed."""
    return os.environ.get(CLEANUP, "").replace(",", " ").split()


def current() -> RunOptions:
    """Returns the options of the run to which this program or provider belongs."""
    return RunOptions(**json.loads(os.environ.get(VARIABLE, "{}")))
