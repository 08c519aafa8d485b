"""A script whose Docker fails once either fails, too, or does just what it does otherwise."""

import itertools
import shutil

import pytest

from components.remote import shell
from tests.support.fake_phone import calling
from tests.support.volume_phone import DOCKER, VOLUMES

pytestmark = pytest.mark.parametrize("phone", ["busybox"], indirect=True)
# The call with the number in `failing` fails, as do the later ones if `lasting` exists.
_FAULT = """
echo >>"$STATE/count"
number=$(wc -l <"$STATE/count") failing=$(cat "$STATE/failing")
[ ! -e "$STATE/lasting" ] || [ "$number" -lt "$failing" ] || failing=$number
if [ "$number" -eq "$failing" ]; then
	echo "Cannot connect to the Docker daemon" >&2
	exit 1
fi
case $* in
"volume ls"*) exec ls "${STATE%/*}/root/var/lib/docker/volumes" ;;
"ps -q --filter id="* | inspect*Paused*) echo true; exit ;;
unpause*) exit 1 ;;
esac
"""
NEVER = 1000
IN_USE, OLD = {"../state/users": "1b2c\n"}, {f"{VOLUMES}/old/_data/row": "0"}
# Each call, with the files that it finds besides the volume `data`.
CALLS = {
    "retire": ("volume_home.sh retire data app", {}),
    "retire in use": ("volume_home.sh retire data app", IN_USE),
    "delete": ("volume_home.sh delete data", {}),
    "delete in use": ("volume_home.sh delete data", IN_USE),
    "revive in use": ("volume_home.sh revive old data app", OLD | IN_USE),
    "drop": ("volume_update.sh drop data", {}),
    "stage": ("volume_replace.sh stage old data", OLD),
    "cp on a server": ("volume_cp.sh list data 1 .", {"../state/options": "map[device:/a]"}),
    "half restored": ("inventory.sh 0", {f"{VOLUMES}/data/cloudlet.waits": "", **IN_USE}),
    "stays paused": ("volume.sh release", {"run/cloudlet-copies.takes/1.1/paused": "1b2c"}),
}


def outcome(phone, call, files, failing, *, is_lasting=False):
    """Returns whether the script succeeds, what it prints, and the files that it leaves."""
    for folder in (phone.root / VOLUMES, phone.root / "run"):
        shutil.rmtree(folder, ignore_errors=True)
    for name, text in {f"{VOLUMES}/data/_data/row": "1", "run/nothing": "", **files}.items():
        phone.write(name, text)
    (phone.state / "count").write_text("")
    (phone.state / "failing").write_text(str(failing))
    (phone.state / "lasting").unlink(missing_ok=True)
    if is_lasting:
        (phone.state / "lasting").touch()
    done = phone.run(*call.split())
    left = (path for name in ("row", "paused") for path in phone.root.rglob(name))
    return done.returncode == 0, done.stdout, sorted(map(str, left))


@pytest.mark.parametrize("name", CALLS)
def test_no_failed_request_passes_for_an_empty_answer(phone, name):
    call, files = CALLS[name]
    phone.program("docker", _FAULT + DOCKER)
    usual = outcome(phone, call, files, NEVER)
    requests = len((phone.state / "count").read_text())
    assert requests
    assert usual[0] != name.endswith(("in use", "on a server"))
    for failing, is_lasting in itertools.product(range(1, requests + 1), (False, True)):
        found = outcome(phone, call, files, failing, is_lasting=is_lasting)
        succeeds, _, left = found
        if succeeds:
            assert found == usual, f"request {failing} fails"
        elif not usual[0]:
            assert left == usual[2], f"request {failing} fails"


@pytest.mark.parametrize(
    ("script", "commands", "printed"),
    [
        (shell.script("restore.sh"), "remove_volumes", "could not be removed"),
        (shell.script("stores.sh"), "ensure_mounted() { :; }; delete app data", "has not listed"),
        (shell.script("volume_import.sh"), "facts data", "has not listed"),
        (shell.program("copies.sh"), "is_elsewhere data || echo needs a backup", "needs a backup"),
    ],
    ids=["cleanup", "store", "import", "scheduled backup"],
)
def test_a_stopped_docker_does_not_mean_that_there_is_no_volume(phone, script, commands, printed):
    phone.program("docker", "exit 1")
    done = phone.sh(phone.text(calling(script, commands)))
    assert printed in done.stdout + done.stderr
