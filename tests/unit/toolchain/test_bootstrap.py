"""What `make` installs on the system, in a checkout and on a PATH of the test's own."""

from __future__ import annotations

import shutil
import subprocess
from pathlib import Path

ROOT = Path(__file__).parents[3]
# Says that ssh is missing until it is installed, as `python -m cloudlet.toolchain ensure` does.
PYTHON = """#!/bin/sh
case "$*" in
--version) echo "Python 3.11.2" ;;
"-m cloudlet.toolchain ensure") [ -e installed ] || exit 3 ;;
esac
"""
APT = '#!/bin/sh\necho "$*" >>asked\ncase "$*" in *openssh-client*) touch installed ;; esac\n'


def test_ssh_is_installed_where_pulumis_own_docker_plugin_needs_it(tmp_path: Path) -> None:
    (tmp_path / "cloudlet/toolchain").mkdir(parents=True)
    shutil.copy(ROOT / "cloudlet/toolchain" / "bootstrap.sh", tmp_path / "cloudlet/toolchain")
    (tmp_path / "requirements.txt").touch()
    programs = tmp_path / "programs"
    for path, text in {
        tmp_path / ".venv" / "bin" / "python": PYTHON,
        programs / "apt-get": APT,
        programs / "sudo": '#!/bin/sh\n[ "$1" = -v ] || exec "$@"\n',
    }.items():
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        path.chmod(0o755)
    done = subprocess.run(
        ["sh", "cloudlet/toolchain/bootstrap.sh"],
        cwd=tmp_path,
        env={"PATH": f"{programs}:/usr/bin:/bin"},
        capture_output=True,
        text=True,
        check=False,
        timeout=300,
    )
    assert done.returncode == 0, done.stderr
    assert "openssh-client (for Pulumi's Docker plugin)" in done.stdout
    assert (tmp_path / "asked").read_text().splitlines()[0] == "update -q"
