"""A phone copies its volumes to two others by itself, and tells how that went."""

from __future__ import annotations

import os
import re
import shutil
from datetime import datetime, timedelta
from pathlib import Path

import pytest

from components.remote import shell
from components.storage.volumes import advice
from tests.support.fake_phone import SHELLS, FakePhone, calling

PROGRAM, SCRIPT = "programs/copies.sh", "read_copies.sh"
HELD = "var/lib/cloudlet/copies"
VOLUMES = "var/lib/docker/volumes"
DATABASE = "shop_data"
# A container of a service with a number, and one of a global service; photos are on a server.
_DOCKER = """
case $* in
"ps -q --filter label=com.docker.stack.namespace") echo db; echo agent ;;
"ps -q"*service.name=*) echo db ;;
"ps -q"*) echo user ;;
inspect*"db agent")
	for volume in shop_data photos "$(printf %064d 7)"; do echo "$volume shop_db.1.x shop"; done
	echo "log watch_agent.k3f.x watch" ;;
"volume inspect"*Driver*photos) echo "local nfs" ;;
"volume inspect"*Driver*) echo "local " ;;
"volume inspect"*) for name; do :; done
	echo "${STATE%/*}/root/var/lib/docker/volumes/$name/_data" ;;
esac
"""
# A repository is a folder with one copy, and its first pass; $STATE/off has the
# addresses of phones that are off.
_RESTIC = """
folder() { printf '%s/%s' "$STATE" "$(printf %s "$1" | tr /:@ ___)"; }
words=''
while [ $# -gt 0 ]; do
	case $1 in
	--repo) address=$2; here=$(folder "$2"); shift ;;
	--from-repo) there=$(folder "$2"); shift ;;
	--tag) tag=$2; shift ;;
	--host) host=$2; shift ;;
	--password-file) password=$(cat "$2"); shift ;;
	--) shift; break ;;
	--time) shift ;;
	-o | --*password-file | --cache-dir | --retry-lock | --stdin-filename | --pack-size) shift ;;
	-*) ;;
	*) words="$words $1" ;;
	esac
	shift
done
for phone in $(cat "$STATE/off" 2>/dev/null); do
	case $address in *$phone*) echo "ssh: connect to host: Connection refused" >&2; exit 1 ;; esac
done
[ ! -e "$STATE/says" ] || { cat "$STATE/says" >&2; exit "$(cat "$STATE/status")"; }
case $words in
" unlock")
	[ ! -e "$STATE/wrong" ] || [ "$password" = secret ] || exit 12
	[ -d "$here" ] || exit 10 ;;
" init") mkdir "$here" ;;
" list keys") printf '%064d\\n' 1 ;;
" key passwd") rm "$STATE/wrong" ;;
" backup"*)
	[ ! -e "$STATE/full" ] || { echo 'sftp: no space left on device' >&2; exit 1; }
	[ $# -gt 0 ] || { echo "$tag" >"$here/first"; exit; }
	"$@" >"$here/files" || { echo "Fatal: the command failed" >&2; exit 1; }
	echo "$host $tag" >"$here/about" ;;
" copy") cp "$there"/* "$here/" ;;
" dump"*) cat "$here/files"; [ ! -e "$STATE/cut" ] ;;
" snapshots")
	[ ! -e "$STATE/wrong" ] || exit 12
	[ -s "$here/about" ] || exit 10
	read -r host tag <"$here/about"
	printf '[{"time":"2026-12-01T07:00:00Z","tags":["%s"],"id":"f"},' "$(cat "$here/first" 2>&-)"
	printf '{"time":"2026-12-01T08:00:00.5Z","paths":["/files.tar"],"hostname":"%s",' "$host"
	printf '"tags":["%s"],"id":"abc","short_id":"a"}]\\n' "$(echo "$tag" | sed 's/,/","/g')" ;;
esac
"""


@pytest.fixture(params=SHELLS)
def phone(request: pytest.FixtureRequest, tmp_path: Path) -> FakePhone:
    """phone-1 of four, with a database and a log that each phone has."""
    made = FakePhone(tmp_path, request.param)
    made.program("docker", _DOCKER)
    made.program("restic", _RESTIC)
    made.program("sftp", "exit 255")
    settings = {"PHONE": "phone-1", "EVERY": "3600", "KEEP": "3", "COPIES": "2", "HOST_KEYS": "yes"}
    settings |= {"TARGETS": "4", "MACHINE": "1f"}
    made.write(f"{HELD}/declared", "\n")
    made.write(f"{HELD}/settings", shell.assignments(settings))
    places = "".join(f"phone-{n} sftp://copies@10.0.0.{n}:22/volumes\n" for n in range(1, 5))
    made.write(f"{HELD}/places", places)
    made.write(f"{HELD}/volume.sh", "tar -cf - -T /dev/null\n")
    made.write("run/nothing", "")
    made.program("sync", "")
    made.write(f"{HELD}/commands/{DATABASE}", "shop_db\ndump it\n")
    made.write(f"{HELD}/status/.keep", "")
    for name in (DATABASE, "log"):
        (made.root / VOLUMES / name / "_data").mkdir(parents=True)
    return made


def report(phone: FakePhone) -> dict[str, list[str]]:
    """What ``make status`` reads, by volume: where its copies are, and what failed."""
    lines = (line.split("\t") for line in phone.succeeds(SCRIPT, "report").splitlines())
    return {name: rest[2:4] for kind, name, *rest in lines if kind == "made"}


def test_a_copy_gets_time_for_the_holes_of_a_sparse_file(phone: FakePhone) -> None:
    """restic reads them."""
    with (phone.root / VOLUMES / "log/_data/disk.img").open("wb") as sparse:
        sparse.truncate(5 * 1024**3)
    phone.program("timeout", 'while [ "$1" != restic ]; do shift; done; exec "$@"')
    phone.succeeds(PROGRAM, "now")
    backups = [line for line in phone.asked() if re.match("timeout .* backup ", line)]
    limits = {int(re.search(r" (\d{4,}) ", line)[1]) for line in backups}
    assert max(limits) > 2 * min(limits)


def test_each_volume_has_two_copies_on_other_phones(phone: FakePhone) -> None:
    phone.succeeds(PROGRAM, "now")
    assert report(phone) == {
        DATABASE: ["phone-2 phone-3", ""],
        "log@phone-1": ["phone-2 phone-3", ""],
    }
    one, other = phone.succeeds(SCRIPT, "newest", DATABASE).splitlines()
    assert one.replace("10.0.0.3", "10.0.0.2") == other
    time, host, owner, mode, copy, _, size, *_ = one.split()
    assert size == phone.succeeds(SCRIPT, "list", DATABASE).split()[6]
    assert (time, host, copy) == ("2026-12-01T08:00:00.5Z", "phone-1", "abc")
    about = (phone.root / VOLUMES / DATABASE / "_data").stat()
    assert (owner, mode) == (f"{about.st_uid}:{about.st_gid}", f"{about.st_mode & 0o777:o}")


def test_two_runs_at_the_same_time_make_each_repository_once(phone: FakePhone) -> None:
    """restic would make both, each with its own key, and then call the repository damaged."""
    slow = '" init") sleep 1; echo "$address" >>"$STATE/made"; mkdir -p "$here" ;;'
    phone.program("restic", _RESTIC.replace('" init") mkdir "$here" ;;', slow))
    twice = "open_locked there/log & open_locked there/log; wait $!"
    done = phone.sh(phone.text(calling(shell.script(PROGRAM), twice)))
    assert done.returncode == 0, done.stdout + done.stderr
    assert (phone.state / "made").read_text() == "there/log\n"


def test_a_name_with_line_breaks_counts_as_one_file(phone: FakePhone) -> None:
    phone.write(f"{VOLUMES}/{DATABASE}/_data/two\nlines\n", "data")
    phone.succeeds(PROGRAM, "now")
    assert phone.succeeds(SCRIPT, "list", DATABASE).split()[7] == "1"


def test_a_phone_that_is_off_is_named_and_replaced_by_the_next(phone: FakePhone) -> None:
    (phone.state / "off").write_text("10.0.0.2")
    phone.succeeds(PROGRAM, "now")
    assert report(phone)[DATABASE] == ["phone-3 phone-4", "phone-2: it does not answer"]


def test_too_few_copies_are_reported_with_the_reason(phone: FakePhone) -> None:
    (phone.state / "off").write_text("10.0.0.2 10.0.0.4")
    phone.succeeds(PROGRAM, "now")
    assert report(phone)[DATABASE] == [
        "phone-3",
        "phone-2: it does not answer; phone-4: it does not answer",
    ]


@pytest.mark.parametrize(
    ("fault", "reason"),
    [
        ("wrong", "the password is wrong, because its copies have another one"),
        ("full", "its disk is full"),
    ],
)
def test_what_failed_is_reported_and_the_last_copy_counts(
    phone: FakePhone, fault: str, reason: str
) -> None:
    phone.succeeds(PROGRAM, "now")
    made = phone.read(f"{HELD}/status/{DATABASE}").splitlines()[1]
    (phone.state / fault).touch()
    phone.succeeds(PROGRAM, "now")
    there, failed = report(phone)[DATABASE]
    assert (there, failed.partition("; ")[0]) == ("", f"phone-2: {reason}")
    assert made in phone.read(f"{HELD}/status/{DATABASE}")


RETRIES = "Stat(<config/>) returned error, retrying after 1.2s: Stat: "
UNLOADED = (
    "Error loading snapshot 4490fcde: failed to load snapshot 4490fcde: LoadRaw(<snapshot>): "
)
GO_STACK = "\nruntime.goexit\n\truntime/asm_amd64.s:1693"
NO_SESSION = "\nFatal: unable to open repository: unable to start the sftp session, error: EOF"


@pytest.mark.parametrize(
    ("status", "printed", "reason"),
    [
        (137, f"{RETRIES}The specified bucket does not exist", "its bucket does not exist"),
        (137, f"{RETRIES}The request signature we calculated does not match", "refuses the login"),
        (137, f"{RETRIES}The access key ID you provided does not exist", "refuses the login"),
        (137, f"{RETRIES}dial tcp 10.0.0.2:8333: connect: connection refused", "does not answer"),
        (
            1,
            f"me@nas: Permission denied (publickey).{NO_SESSION}",
            "refuses the SSH key of phone-1",
        ),
        (1, f"Host key verification failed.{NO_SESSION}", "its host key has changed"),
        (1, f"{UNLOADED}invalid data returned{GO_STACK}", "delete the file snapshots/4490fcde*"),
        (1, "Fatal: create key failed: repository already contains keys", "to start anew"),
        (
            1,
            "Fatal: config or key 3d56 is damaged: ciphertext verification failed",
            "to start anew",
        ),
        (1, f"config file has zero size, invalid repository?{GO_STACK}", "to start anew"),
        (1, f"Remove(<key/3d56>) failed\nmain.main\n\tcmd/main.go:9{GO_STACK}", "3d56>) failed"),
        (1, f"{UNLOADED}connection lost{GO_STACK}", "the connection broke"),
        # restic 0.20 reports a failed command twice.
        (
            1,
            "subprocess sh: no such table\nsubprocess sh: the command that copies data failed\n"
            "error: failed to save /files.tar: Fatal: command failed: exit status 1\n"
            "Fatal: unable to save snapshot: failed to save /files.tar: Fatal: command failed",
            "no such table the command that copies data failed",
        ),
    ],
)
def test_a_server_that_refuses_the_phone_is_reported_with_its_reason(
    phone: FakePhone, status: int, printed: str, reason: str
) -> None:
    """The words are those of restic 0.18, with OpenSSH and SeaweedFS."""
    (phone.state / "says").write_text(printed)
    (phone.state / "status").write_text(str(status))
    phone.succeeds(PROGRAM, "now")
    assert reason in report(phone)[DATABASE][1]


def test_copies_get_the_labs_new_password(phone: FakePhone) -> None:
    phone.succeeds(PROGRAM, "now")
    (phone.state / "wrong").touch()
    phone.write(f"{HELD}/password.old", "secret")
    phone.succeeds(PROGRAM, "now")
    assert report(phone)[DATABASE] == ["phone-2 phone-3", ""]


def test_a_copy_is_made_when_it_is_due(phone: FakePhone) -> None:
    phone.succeeds(PROGRAM, "now", "due")
    phone.calls()
    phone.succeeds(PROGRAM, "now", "due")
    assert not [call for call in phone.calls() if call[0] == "restic"]
    (phone.state / "clock").write_text("4601")
    phone.succeeds(PROGRAM, "now", "due")
    assert [call for call in phone.calls() if "backup" in call]


def test_a_phone_reports_how_old_the_copies_are_that_it_keeps(phone: FakePhone) -> None:
    phone.write("var/lib/cloudlet-copies/volumes/other_data/snapshots/abc", "")
    phone.write("var/lib/cloudlet-copies/volumes/empty/config", "")
    lines = [line.split("\t") for line in phone.succeeds(SCRIPT, "report").splitlines()]
    (kept,) = [line for line in lines if line[0] == "kept"]
    assert kept[1] == "other_data"
    assert int(kept[2]) > 1_700_000_000


def test_there_is_no_copy_only_if_every_place_says_so(phone: FakePhone) -> None:
    assert phone.succeeds(SCRIPT, "newest", DATABASE) == ""
    phone.succeeds(PROGRAM, "now")
    (phone.state / "off").write_text("10.0.0.2")
    assert "10.0.0.3" in phone.succeeds(SCRIPT, "newest", DATABASE)
    (phone.state / "off").write_text("10.0.0.2 10.0.0.3")
    assert phone.fails(SCRIPT, "newest", DATABASE) == (
        "cannot read the copies of shop_data on phone-2: it does not answer; "
        "phone-3: it does not answer"
    )
    (phone.state / "off").rename(phone.state / "wrong")
    assert "the password is wrong" in phone.fails(SCRIPT, "bring", DATABASE, "shop")


def test_a_copy_that_came_in_part_never_becomes_the_volume(phone: FakePhone) -> None:
    phone.succeeds(PROGRAM, "now")
    assert phone.succeeds(SCRIPT, "bring", DATABASE, "shop") == ""
    assert (phone.root / VOLUMES / DATABASE / "cloudlet.new").exists()
    (phone.state / "cut").touch()
    done = phone.run(SCRIPT, "bring", DATABASE, "shop")
    assert (done.returncode, done.stdout) == (1, "")
    assert not (phone.root / VOLUMES / DATABASE / "cloudlet.new").exists()


def staying(phone: FakePhone, sizes: list[str], hours: float) -> list[int]:
    """Which copies stay, if one with these bytes and files is made every so many hours."""
    kept: dict[int, str] = {}
    for number, size in enumerate(sizes):
        made = datetime.fromisoformat("2026-12-01T00:00Z") + timedelta(hours=hours * number)
        kept[number] = f"{made:%FT%T}Z phone-1 0:0 755 {number} at {size} {made.timestamp():.0f}\n"
        if len(sizes) - number > 10:
            continue
        done = phone.takes("".join(kept.values()).encode(), PROGRAM, "plan_retention")
        for kind, which, *_ in map(str.split, done.stdout.decode().splitlines()):
            if kind == "forget":
                del kept[int(which)]
    return list(kept)


@pytest.mark.parametrize("emptied", ["400 9", "9000000000 0"])
def test_the_last_copy_before_a_loss_stays_even_if_the_volume_grows_again(
    phone: FakePhone, emptied: str
) -> None:
    full = ["9000000000 9"] * 4
    assert staying(phone, [*full, emptied, emptied, *full], 0.1) == [0, 3, 4, 7, 8, 9]


def test_older_copies_stay_for_damage_that_nobody_sees(phone: FakePhone) -> None:
    days = [number / 4 for number in staying(phone, ["900 -"] * 4 * 110, 6)]
    months, mondays = [31, 62, 90], [90, 97, 104]
    assert days == sorted({*months, *mondays, 107, 108, 109, 109.25, 109.5, 109.75})


def test_the_only_phone_keeps_its_backups_itself(phone: FakePhone) -> None:
    phone.write(f"{HELD}/places", "phone-1 sftp://copies@10.0.0.1:22/volumes\n")
    phone.succeeds(PROGRAM, "now")
    assert report(phone)[DATABASE] == ["phone-1", ""]


def test_a_phone_that_is_its_only_destination_among_others_says_so(phone: FakePhone) -> None:
    phone.write(f"{HELD}/settings", f"{phone.read(f'{HELD}/settings')}TARGETS=1\n")
    phone.succeeds(PROGRAM, "now")
    places, failed = report(phone)[DATABASE]
    assert not places
    assert "no second phone" in failed


@pytest.mark.parametrize(
    ("free", "reason"), [(9_000_000, "read-only or damaged"), (100, "its disk is full")]
)
def test_a_place_that_cannot_write_is_given_up_at_once_with_its_real_fault(phone, free, reason):
    """restic would try again for 15 minutes."""
    retry = (
        'Save(<lock/1>) returned error, retrying after 23.1s: sftp: \\"Failure\\" (SSH_FX_FAILURE)'
    )
    phone.program("restic", f'echo "{retry}" >&2; exec sleep 50')
    phone.program("sftp", f"echo 9 9 {free} 9 9%")
    phone.write(f"{HELD}/places", "phone-2 sftp://copies@10.0.0.2:22/volumes\nphone-1 \n")
    phone.succeeds(PROGRAM, "now")
    assert report(phone)[DATABASE][1].endswith(reason)


def test_a_phone_that_has_stopped_its_copies_reports_those_that_it_keeps(phone: FakePhone) -> None:
    phone.write(f"var/lib/cloudlet-copies/volumes/{DATABASE}/snapshots/abc", "")
    shutil.rmtree(phone.root / HELD)
    assert phone.succeeds(SCRIPT, "report").split()[:2] == ["kept", DATABASE]
    assert advice.NO_SETTINGS in phone.fails(SCRIPT, "newest", DATABASE)


def test_a_phone_whose_last_volume_has_left_lists_none_for_monitoring(phone: FakePhone) -> None:
    phone.succeeds(PROGRAM, "now")
    assert DATABASE in phone.read(f"{HELD}/in_use")
    phone.program("docker", "")
    phone.succeeds(PROGRAM, "now")
    assert not (phone.root / HELD / "in_use").exists()


def test_a_servers_host_key_stays_while_the_destinations_and_phones_do(phone: FakePhone) -> None:
    def install(**settings: str) -> str:
        names = "SETTINGS PLACES DECLARED COMMANDS ENVIRONMENT PASSWORD KEY KNOWN_HOSTS PEERS"
        names += " PHONE SEED"
        settings |= dict.fromkeys(("OLD_PASSWORDS", "OLD_SEEDS", "EXPECTED", "IS_GENERATED"), "")
        given = dict.fromkeys([*names.split(), "COPIES_SCRIPT", "VOLUME_SCRIPT"], "a") | settings
        skipped = ("install_restic", "install_ssh", "let_copies_in", "put_service", "start_service")
        commands = "".join(f"{it}() {{ :; }}\n" for it in skipped) + "install"
        done = phone.sh(phone.text(calling(shell.script("copies_setup.sh", given), commands)))
        assert not done.returncode, done.stderr
        return phone.read(f"{HELD}/known_hosts")

    phone.write(f"{HELD}/known_hosts", f"{install()}nas key\n")
    assert install(DECLARED="new new") == "a\nnas key\n"
    assert install(KNOWN_HOSTS="b") == "b\n"


def test_a_last_place_that_fails_after_the_pause_ends_the_backup(phone: FakePhone) -> None:
    phone.write(f"{HELD}/places", "phone-2 sftp://copies@10.0.0.2:22/volumes\n")
    phone.write(f"{HELD}/volume.sh", "exit 1\n")
    phone.succeeds(PROGRAM, "now")
    assert report(phone)["log@phone-1"][0] == ""
    assert len([line for line in phone.asked() if re.match("restic .*changes.tar", line)]) == 1


def test_a_volume_of_a_global_and_a_replicated_service_is_backed_up(phone: FakePhone) -> None:
    both = 'echo "log watch_agent.k3f.x watch"; echo "log watch_web.1.x watch"'
    phone.program("docker", _DOCKER.replace('echo "log watch_agent.k3f.x watch"', both))
    phone.succeeds(PROGRAM, "now")
    found = report(phone)
    assert found["log"] == found["log@phone-1"] == ["phone-2 phone-3", ""]


def test_a_retry_leaves_the_stacks_other_volumes_alone_until_it_succeeds(phone: FakePhone) -> None:
    phone.program("docker", _DOCKER.replace("watch_agent.k3f.x watch", "shop_web.1.x shop"))
    phone.write(f"{HELD}/declared", f"{DATABASE} {DATABASE} shop\nlog log shop\n")
    phone.write(f"{HELD}/peers", "")
    # BusyBox's leaves a process behind that holds the stack's lock for up to a second.
    phone.program("timeout", '[ "$1" != -s ] || shift 2; shift; exec "$@"')
    (phone.state / "clock").write_text("2000")
    phone.succeeds(PROGRAM, "now")
    tried = int((phone.state / "clock").read_text()) - 1000
    failed = f"tried={tried}\nmade=\nplaces=\nfailed=phone-2: it does not answer\n"
    healthy = f"tried={tried}\nmade={tried}\nplaces=phone-2\nfailed=\n"
    phone.write(f"{HELD}/status/log", healthy)

    for is_broken in (True, False):
        phone.write(f"{HELD}/status/{DATABASE}", failed)
        (phone.state / "off").write_text("10.0.0" if is_broken else "")
        phone.succeeds(PROGRAM, "now", "due")
        assert phone.read(f"{HELD}/status/{DATABASE}") != failed
        assert phone.read(f"{HELD}/status/log") == healthy
    phone.succeeds(PROGRAM, "now", "due")
    assert phone.read(f"{HELD}/status/log") != healthy


@pytest.mark.parametrize(("ready", "is_over"), [(100, False), (300, True)])
def test_only_a_phone_that_has_left_this_meeting_ends_the_wait(phone, ready, is_over):
    inbox = phone.root / "run/cloudlet-meetings/shop/inbox"
    for name, made in {"invite": 200, "left.rows.0123456789abcdef": ready}.items():
        (inbox / name).mkdir(parents=True)
        os.utime(inbox / name, (made, made))
    commands = "foreign=rows; take_invitation shop; is_wait_over shop"
    done = phone.sh(phone.text(calling(shell.script(PROGRAM), commands)))
    assert (done.returncode == 0, done.stderr) == (is_over, "")
