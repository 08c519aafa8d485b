"""A clone works on laptops that are not Linux on x86-64, as far as this computer can show it."""

from __future__ import annotations

import re
import subprocess
import sys
import sysconfig
from pathlib import Path

import pytest
from packaging.requirements import Requirement

pytestmark = pytest.mark.integration


ROOT = Path(__file__).parents[3]
LOCKS = (
    "requirements.txt",
    "tests/requirements.txt",
    "load_test/requirements.txt",
    "bench/requirements.txt",
    "cloudlet/toolchain/cli/go-requirements.txt",
)
# pip also takes the wheels for an older macOS, but not those for an older glibc.
LINUX_ON_ARM = [f"manylinux_2_{minor}_aarch64" for minor in range(17, 37)]
COMPUTERS = {
    "intel-mac": ("Darwin", "x86_64", ["macosx_14_0_x86_64"]),
    "arm-mac": ("Darwin", "arm64", ["macosx_14_0_arm64"]),
    "arm-linux": ("Linux", "aarch64", [*LINUX_ON_ARM, "manylinux2014_aarch64"]),
}


def pins(lock: str, markers: dict[str, str]) -> list[str]:
    """The lines for a computer, without markers, because pip would test those on this one."""
    found = []
    for line in (ROOT / lock).read_text().replace("\\\n", "").splitlines():
        if not line.startswith("#"):
            pin = Requirement(line.partition("--hash")[0])
            if pin.marker is None or pin.marker.evaluate(markers):
                hashes = " ".join(re.findall(r"--hash=\S+", line))
                found.append(f"{pin.name}{pin.specifier} {hashes}")
    return found


@pytest.fixture(scope="module")
def downloads(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """One folder for all computers, because most wheels fit all."""
    return tmp_path_factory.mktemp("wheels")


@pytest.mark.slow
@pytest.mark.parametrize("lock", LOCKS)
@pytest.mark.parametrize("computer", COMPUTERS)
def test_every_locked_package_has_a_wheel_with_its_hash(tmp_path, downloads, lock, computer):
    """It asks the package registry. Without a wheel, pip would need a compiler."""
    python = sysconfig.get_python_version()
    system, machine, platforms = COMPUTERS[computer]
    markers = {
        "python_version": python,
        "python_full_version": f"{python}.1",
        "platform_machine": machine,
        "platform_system": system,
        "sys_platform": system.lower(),
    }
    wanted = tmp_path / "requirements.txt"
    wanted.write_text("\n".join(pins(lock, markers)))
    command = [sys.executable, "-m", "pip", "download", "--quiet", "--no-cache-dir", "--no-deps"]
    command += ["--require-hashes", "--only-binary=:all:", f"--python-version={python}"]
    command += [f"--platform={platform}" for platform in platforms]
    command += [f"--dest={downloads}", f"--requirement={wanted}"]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr


def test_a_checkout_for_windows_has_the_same_bytes(tmp_path):
    """With Windows' line ends, sh cannot read a script, and each phone's steps would change."""
    folders = {}
    for autocrlf in ("true", "false"):
        folders[autocrlf] = tmp_path / autocrlf
        git = ["git", "-c", f"core.autocrlf={autocrlf}", "checkout-index", "--all"]
        subprocess.run([*git, f"--prefix={folders[autocrlf]}/"], cwd=ROOT, check=True)
    files = [it for it in folders["false"].rglob("*") if it.is_file()]
    names = [it.relative_to(folders["false"]) for it in files]
    assert Path("cloudlet/toolchain/bootstrap.sh") in names
    changed = [
        name
        for name, file in zip(names, files, strict=True)
        if (folders["true"] / name).read_bytes() != file.read_bytes()
    ]
    assert changed == []
