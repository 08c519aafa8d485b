"""The simulated lab's certificate authority, in a file that git ignores.

Anyone can decrypt that lab's config file, and a browser that trusts the root certificate would
accept whatever its key signs for the same domain, also for the hostnames of real labs.
"""

from dataclasses import replace
from pathlib import Path

from pydantic import SecretStr

from components.project import run_options

from .lab import LabConfig
from .problems import ConfigError


def file_of(root: Path, lab: str, suffix: str) -> Path:
    """Returns the path of the authority for the hostnames below ``suffix``."""
    # A preview may read a copy of the project, which has only what git has.
    root = Path(str(root).removeprefix(run_options.current().copy_root))
    return root / ".cloudlet" / "authorities" / f"{lab.rpartition('/')[2]}.{suffix}.pem"


def completed(lab: LabConfig, root: Path) -> LabConfig:
    """Gives the lab this computer's authority, unless its config has one. Raises ConfigError."""
    if lab.names is None or lab.names.authority is not None:
        return lab
    file = file_of(root, lab.name, lab.names.suffix)
    try:
        text = file.read_text("ascii", "replace")
    except FileNotFoundError, NotADirectoryError:
        return lab
    except OSError as error:
        raise ConfigError([f"authority: cannot read {file} ({error.strerror})"]) from None
    names = replace(lab.names, authority=SecretStr(text), authority_file=file)
    return replace(lab, names=names)
