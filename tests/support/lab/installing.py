"""cloudlet as pip installs it, in an environment of its own."""

import os
import subprocess
import sys
import sysconfig
import time
from dataclasses import dataclass
from pathlib import Path

from tests.support.lab import released
from tests.support.lab.harness import ROOT, SECONDS, Run

# Not below ~, for which OpenSSH ignores the variable HOME.
KEY = ".id_ed25519"
ODD_NAME = """Jürgen M's "50%41" #1? [$HOME]"""


@dataclass(frozen=True, kw_only=True)
class Installed:
    """A virtual environment with cloudlet in it, and a folder for labs; HOME is empty."""

    environment: Path
    folder: Path
    home: Path

    def run(self, *words: str) -> Run:
        """A command in the lab's folder, as a person types it with the environment active."""
        kept = {
            name: value
            for name, value in os.environ.items()
            if not name.startswith(("PULUMI_", "PYTHON", "VIRTUAL_ENV"))
        }
        own = {
            "PATH": f"{self.environment / 'bin'}{os.pathsep}{os.environ['PATH']}",
            "HOME": str(self.home),
            "PULUMI_CONFIG_PASSPHRASE_FILE": str(ROOT / "lab" / "passphrase"),
            "CLOUDLET_MADE_UP_SECRETS": "1",
        }
        started = time.monotonic()
        done = subprocess.run(
            words,
            cwd=self.folder,
            env={**kept, **own},
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=SECONDS,
            check=False,
        )
        return Run(status=done.returncode, output=done.stdout, seconds=time.monotonic() - started)

    def cloudlet(self, *words: str) -> Run:
        return self.run("cloudlet", *words)

    def packages(self) -> dict[str, int]:
        """Every file that pip installed, with its time."""
        files = (self.environment / "lib").rglob("*")
        return {str(file): file.stat().st_mtime_ns for file in files if file.is_file()}


def wheel(folder: Path, checkout: Path = ROOT) -> str:
    pip = [sys.executable, "-m", "pip", "wheel", "--quiet", "--disable-pip-version-check"]
    subprocess.run([*pip, "--no-deps", "--wheel-dir", folder, checkout], check=True)
    (made,) = folder.glob("*.whl")
    return str(made)


def with_our_packages(tmp_path, name=ODD_NAME):
    """A new environment that has the packages of this one, but no cloudlet."""
    made = Installed(environment=tmp_path / "env", folder=tmp_path / name, home=tmp_path)
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", made.environment], check=True)
    (packages,) = made.environment.glob("lib/*/site-packages")
    (packages / "dependencies.pth").write_text(sysconfig.get_path("purelib"))
    released.lend_pulumi(made.folder)
    return made


def laptop(home, package):
    """Returns a computer with a fresh install, a new SSH key and an empty folder."""
    home.mkdir()
    made = with_our_packages(home, "labs")
    made.run("python", "-m", "pip", "install", "--no-deps", "--no-index", package).ok()
    made.run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", KEY).ok()
    return made
