"""What `make` installs on the system, in a checkout and on a PATH of the test's own."""

from __future__ import annotations

import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.integration


ROOT = Path(__file__).parents[3]
# Says that ssh is missing until it is installed, as `python -m cloudlet.toolchain ensure` does.
PYTHON = """#!/bin/sh
case "$*" in
--version) echo "Python 3.15.1" ;;
"-m cloudlet.toolchain ensure") [ -e installed ] || exit 3 ;;
esac
"""
APT = '#!/bin/sh\necho "$*" >>asked\ncase "$*" in *openssh-client*) touch installed ;; esac\n'
# Refuses each step once, as while the system looks for updates.
BUSY_APT = APT.replace(
    "\n", '\n[ -e "$1" ] || { touch "$1"; echo "E: Could not get lock" >&2; exit 100; }\n', 1
)


SUDO_WITH_PASSWORD = """#!/bin/sh
case $1 in
-v) touch typed; exit ;;
-n) shift ;;
esac
[ -e typed ] && exec "$@"
echo 'sudo: a password is required' >&2
exit 1
"""
# A cloud machine's user has a rule with NOPASSWD, the rule of the group sudo, and no password.
SUDO_OF_A_CLOUD = '#!/bin/sh\ncase $1 in -v) exit 1 ;; -n) shift ;; esac\nexec "$@"\n'


@pytest.mark.parametrize(
    ("apt", "sudo"),
    [(APT, SUDO_WITH_PASSWORD), (BUSY_APT, SUDO_WITH_PASSWORD), (APT, SUDO_OF_A_CLOUD)],
    ids=["apt is free", "apt is in use", "sudo needs no password"],
)
def test_ssh_is_installed_where_pulumis_own_docker_plugin_needs_it(tmp_path, apt, sudo) -> None:
    (tmp_path / "cloudlet/toolchain").mkdir(parents=True)
    shutil.copy(ROOT / "cloudlet/toolchain" / "bootstrap.sh", tmp_path / "cloudlet/toolchain")
    (tmp_path / "requirements.txt").touch()
    programs = tmp_path / "programs"
    for path, text in {
        tmp_path / ".venv" / "bin" / "python": PYTHON,
        programs / "apt-get": apt,
        programs / "sudo": sudo,
        programs / "id": "#!/bin/sh\necho 1000\n",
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
    assert ("a different program uses apt" in done.stdout) == (apt == BUSY_APT)
    assert not done.stderr


# Makes .venv from a copy of itself, and notes what pip and the toolchain are asked for.
NEW_PYTHON = """#!/bin/sh
for last; do :; done
case "$*" in
--version) echo "Python 3.15.1" ;;
"-m venv"*) mkdir -p .venv/bin; cp "$0" .venv/bin/python; touch .venv/bin/pip3 ;;
"-m pip install"*) cp "$last" "installed-${last##*/}" ;;
"-m cloudlet.toolchain ensure") echo ensured; touch .cloudlet/toolchain ;;
esac
"""


@pytest.fixture
def bootstrap(tmp_path):
    """Runs the script in a new clone, and returns what it prints."""
    (tmp_path / "cloudlet/toolchain").mkdir(parents=True)
    script = shutil.copy(ROOT / "cloudlet/toolchain/bootstrap.sh", tmp_path / "cloudlet/toolchain")
    for name in ("python3", "ssh"):
        (tmp_path / name).write_text(NEW_PYTHON)
        (tmp_path / name).chmod(0o755)
    pins = (f"{name}==1 \\\n    --hash=sha256:{name}\n" for name in ("a", "b", "pip", "c", "d"))
    (tmp_path / "requirements.txt").write_text("# a comment\n" + "".join(pins))
    environment = {"PATH": f"{tmp_path}:/usr/bin:/bin"}
    return lambda goals: subprocess.check_output(["sh", script, goals], env=environment, text=True)


def test_only_the_first_up_prints_a_step_and_installs_pulumi_later(bootstrap) -> None:
    first = bootstrap("up")
    assert first.startswith("step 1 of 3: Python packages\n")
    assert "ensured" not in first
    assert bootstrap("preview") == ""
    assert bootstrap("status up") == "ensured\n"
    assert bootstrap("refresh") == bootstrap("refresh up") == ""
    assert bootstrap("up") == ""


def test_parallel_pips_get_each_pin_once_and_never_replace_pip(bootstrap, tmp_path) -> None:
    bootstrap("ready")
    parts = sorted(file.read_text() for file in tmp_path.glob("installed-pins.*"))
    assert [re.findall(r"(\w+)==1 \\\n +--hash=sha256:\1\n", part) for part in parts] == [
        ["a", "d"],
        ["b"],
        ["c"],
    ]
    assert "pip==1" in (tmp_path / "installed-requirements.txt").read_text()


# Passes or fails the script's tests of its version as the real one would.
VERSIONED = """#!/bin/sh
case "$1" in
-c) exec {python} -c "import sys; sys.version_info = ({version}, 0); $2" ;;
--version) echo "Python {dotted}" ;;
-m) [ "$2" != venv ] || {{ mkdir -p .venv/bin; cp "$0" .venv/bin/python; touch .venv/bin/pip3; }} ;;
esac
"""
TOOLS = "dirname mkdir cp touch sleep awk xargs cksum cat tail id"


def without_apt(folder: Path, system: str, pythons: dict[str, str], **variables: str) -> str:
    """What the script prints on a computer that has only these Pythons."""
    (folder / "cloudlet/toolchain").mkdir(parents=True)
    script = shutil.copy(ROOT / "cloudlet/toolchain/bootstrap.sh", folder / "cloudlet/toolchain")
    (folder / "requirements.txt").touch()
    for tool in TOOLS.split():
        (folder / tool).symlink_to(shutil.which(tool))
    programs = {"uname": f"#!/bin/sh\necho {system}\n"}
    for name, dotted in pythons.items():
        version = dotted.replace(".", ", ")
        programs[name] = VERSIONED.format(python=sys.executable, version=version, dotted=dotted)
    for name, text in programs.items():
        (folder / name).write_text(text)
        (folder / name).chmod(0o755)
    environment = {"PATH": str(folder), **variables}
    done = subprocess.run(
        ["/bin/sh", script], env=environment, capture_output=True, text=True, check=False
    )
    return done.stdout + done.stderr


@pytest.mark.parametrize(("system", "advice"), [("Darwin", "brew install"), ("Linux", "manager")])
def test_without_apt_the_advice_for_an_old_python_names_no_debian_package(tmp_path, system, advice):
    printed = without_apt(tmp_path, system, {"python3": "3.14"})
    assert "needs Python 3.15" in printed
    assert advice in printed
    assert "python3-venv" not in printed


def test_an_environment_of_an_older_python_is_made_anew(tmp_path):
    (old := tmp_path / ".venv/bin/python").parent.mkdir(parents=True)
    old.write_text(VERSIONED.format(python=sys.executable, version="3, 11", dotted="3.11"))
    old.chmod(0o755)
    printed = without_apt(tmp_path, "Linux", {"python3": "3.11", "python3.15": "3.15"})
    assert "Making .venv with Python 3.15" in printed


@pytest.mark.parametrize(
    ("others", "variables", "chosen"),
    [
        ({"python3.15": "3.15"}, {}, "3.15"),
        ({"python3.15": "3.15"}, {"PYTHON": "python3"}, "3.16"),
        ({}, {}, "3.16"),
    ],
)
def test_a_python_that_is_newer_than_the_locks_is_the_last_choice(
    tmp_path, others, variables, chosen
):
    printed = without_apt(tmp_path, "Linux", {"python3": "3.16", **others}, **variables)
    assert f"Making .venv with Python {chosen}" in printed
    assert ("may need a compiler" in printed) == (chosen == "3.16")


@pytest.mark.parametrize(
    ("goal", "lab", "capabilities", "is_refused"),
    [
        ("up", "dev", "00000000a80425fb", True),
        ("up", "dev", "000001ffffffffff", False),
        ("up", "school", "00000000a80425fb", False),
        ("preview", "dev", "00000000a80425fb", False),
    ],
)
def test_a_container_without_privileges_installs_nothing_for_simulated_phones(
    bootstrap, tmp_path, goal, lab, capabilities, is_refused
):
    script = tmp_path / "cloudlet/toolchain/bootstrap.sh"
    # The script reads the system's files from the test's folder.
    script.write_text(re.sub(r" /(proc/self|run|var/run)/", " ./", script.read_text()))
    (tmp_path / "status").write_text(f"CapBnd:\t{capabilities}\n")
    (tmp_path / "docker").write_text("#!/bin/sh\nexit 1\n")
    (tmp_path / "docker").chmod(0o755)
    shutil.copy(ROOT / "lab_template/Pulumi.dev.yaml", tmp_path)
    environment = {"PATH": f"{tmp_path}:/usr/bin:/bin", "STACK": lab}
    done = subprocess.run(
        ["sh", script, goal], env=environment, capture_output=True, text=True, check=False
    )
    assert (done.returncode, "--privileged" in done.stderr) == (int(is_refused), is_refused)
    assert (tmp_path / ".venv").exists() != is_refused


@pytest.mark.parametrize(
    ("phone", "key", "needs_docker"),
    [
        ("{address: 10.213.1.11}", ".cloudlet/labs/dev/key", True),
        ("{address: 10.213.1.11}", "~/.ssh/key", True),
        ('{"address": "10.214.1.11"}', "~/.ssh/key", True),
        ("{address: 192.168.1.11}", ".cloudlet/labs/dev/key", False),
        ("{address: 10.213.10.11} # was address: 10.213.1.11", "~/.ssh/key", False),
    ],
)
def test_without_ssh_a_lab_named_dev_needs_docker_only_if_it_is_simulated(
    bootstrap, tmp_path, phone, key, needs_docker
):
    bootstrap("packages")
    script = tmp_path / "cloudlet/toolchain/bootstrap.sh"
    script.write_text(script.read_text().replace("command -v ssh", "false"))
    (tmp_path / ".venv/bin/python").write_text('#!/bin/sh\necho "$*"\n')
    (tmp_path / "Pulumi.dev.yaml").write_text(
        "config:\n"
        "  cloudlet:engine: {registryMirror: 'http://10.213.1.2:5000'}\n"
        f"  cloudlet:ssh: {{privateKeyFile: {key}}}\n"
        f"  cloudlet:phones:\n    phone-1: {phone}\n"
    )
    assert ("lab check" in bootstrap("up")) == needs_docker
