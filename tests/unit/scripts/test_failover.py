"""The loop of programs/failover.sh, on a phone whose subvolumes are plain folders."""

import os
import signal
import subprocess
import time
from contextlib import suppress

import pytest
from fake_phone import FakePhone, wait_for
from needed_programs import needed

from components.remote import shell

PLACE, RUN = "var/lib/cloudlet-failover", "run/cloudlet-failover"
BTRFS = """
case $3 in
create) mkdir "$4" ;;
delete) rm -r "$4" ;;
esac
"""


@pytest.fixture
def phone(tmp_path):
    phone = FakePhone(tmp_path, "busybox")
    phone.write(f"{PLACE}/settings", "PHONE=a TICK=1 MANAGERS=a")
    phone.write(f"{PLACE}/stacks/s/settings", "VOLUMES=s_data SIZE=100 FITTING='a b'")
    phone.write("var/lib/docker/volumes/s_data/_data/file", "")
    (phone.root / RUN / "s/store").mkdir(parents=True)
    for name, body in {"btrfs": BTRFS, "sync": "", "mount": "exit 1", "ssh": "exit 255"}.items():
        phone.program(name, body)
    # Debian's BusyBox lacks it.
    phone.place_of("flock").symlink_to(needed("flock"))
    return phone


def program(phone, commands):
    text = phone.text(shell.program("failover.sh")).replace("$PATH:/usr/sbin:/sbin", "$PATH")
    return text.removesuffix('main "$@"') + commands + "\n"


@pytest.fixture
def start(phone):
    started = []

    def start(commands):
        # A shell that still runs keeps the file that it has opened.
        (phone.root.parent / "program").unlink(missing_ok=True)
        started.append(phone.started(program(phone, commands)))
        return started[-1]

    yield start
    for each in started:
        with suppress(ProcessLookupError):
            os.killpg(each.pid, signal.SIGKILL)
        each.wait()


def report(phone, before=""):
    return shell.parse_facts(phone.sh(program(phone, f"{before}\non s report")).stdout)


def test_a_tick_while_the_phone_becomes_the_home_leaves_it_its_store(phone, start):
    phone.program("sync", 'until [ -e "$STATE/synced" ]; do sleep 0.05; done')
    adopt = start("on s adopt 5 a - -")
    assert wait_for((phone.root / RUN / "s/store/live").exists)
    tick = start("use_stack s; tick; wait")
    assert wait_for((phone.root / RUN / "s/data.lock").exists)
    with suppress(subprocess.TimeoutExpired):
        tick.wait(0.5)
    (phone.state / "synced").touch()
    assert (adopt.wait(10), tick.wait(10)) == (0, 0)
    facts = report(phone)
    assert (facts["role"], facts["data"], facts["data.error"]) == ("home", "live", "")


def test_an_old_home_gives_up_its_live_data(phone, start):
    phone.write(f"{PLACE}/stacks/s/record", "6 b - a")
    (phone.root / RUN / "s/store/live").mkdir()
    start("use_stack s; tick; wait").wait(10)
    assert report(phone)["data"] == "none"


def test_a_stack_is_watched_again_after_a_crash_beside_one_that_runs(phone, start):
    phone.write(f"{PLACE}/stacks/t/settings", "VOLUMES=t_data SIZE=100 FITTING='a b'")
    crash = '[ "$STACK" = t ] || [ -e "$RUN/crashed" ] || { note crashed 1; exit 1; }'
    start(f"tick() {{ {crash}; note ticked 1; }}; loop")
    assert wait_for((phone.root / RUN / "s/ticked").exists)


def test_the_report_says_whether_the_loop_runs_and_has_its_last_lines(phone, start):
    assert report(phone)["looping"] == "no"
    phone.write(f"{PLACE}/stacks/s/record", "5 a - -")
    # ssh ends its messages with a carriage return.
    start("call() { printf '%s\\r\\n' one two three 'no leader' >&2; return 1; }; loop")
    expected = {"looping": "yes", "log": "two three no leader"}
    assert wait_for(lambda: expected.items() <= report(phone).items())


@pytest.mark.parametrize(
    ("job", "period", "progresses"),
    [
        pytest.param("search dd if=/dev/zero of=/dev/null bs=1", -2, True, id="a long transfer"),
        pytest.param("search sleep 30", -2, False, id="a job that hangs"),
        pytest.param("data dd if=/dev/zero of=/dev/null bs=1", 60, False, id="a job just begun"),
    ],
)
def test_only_a_long_job_that_works_counts_as_progress(phone, start, job, period, progresses):
    start(f"use_stack s; job {job}; wait")
    assert wait_for((phone.root / RUN / f"s/{job.split()[0]}.new").exists)
    time.sleep(0.1)
    before = report(phone, f"PERIOD={period}")["work"]
    time.sleep(0.2)
    assert (report(phone, f"PERIOD={period}")["work"] != before) == progresses


STORE = f"{RUN}/s/store"
IMAGE = "var/lib/docker/cloudlet-failover/s.btrfs"
MB = 2**20
# The file system in the store's file has 100 MB. A snapshot came without a parent.
BTRFS_FACTS = f"""
case $* in
"filesystem show"*) echo "devid 1 size {100 * MB} used 1 path /dev/loop0" ;;
"subvolume show"*) printf '\\tParent UUID: \\t-\\n\\tFlags: \\treadonly\\n' ;;
*"subvolume delete"*) for last; do :; done; rm -r "$last" ;;
esac
"""
# As on ext4, the file keeps what it got.
FALLOCATE = 'truncate -s 700M "$3"; echo "No space left on device" >&2; exit 1'
DOCKER_VOLUMES = """
for last; do :; done
[ "$1 $2" != "volume create" ] || mkdir -p "${STATE%/*}/root/var/lib/docker/volumes/$last/_data"
"""
MOUNTED = "has_store() { :; }; loop_device() { echo /dev/loop0; }"


def run(phone, commands):
    """The clock stands still, because a tick of 1 s would end at any full second."""
    clock = phone.state / "uptime"
    clock.write_text("5000.00 0\n")
    text = program(phone, f"{MOUNTED}\nuse_stack s\n{commands}")
    return phone.sh(text.replace("/proc/uptime", f"'{clock}'"))


@pytest.fixture
def store(phone):
    """The store's file."""
    phone.write(IMAGE, "")
    os.truncate(phone.root / IMAGE, 100 * MB)
    for name, body in {"btrfs": BTRFS_FACTS, "docker": DOCKER_VOLUMES, "losetup": ""}.items():
        phone.program(name, body)
    for name, body in {
        "fallocate": FALLOCATE,
        "sleep": "",
        "nft": "",
        "mountpoint": "false",
    }.items():
        phone.program(name, body)
    return phone.root / IMAGE


@pytest.mark.parametrize("free", [700, 9000], ids=["too little is free", "the disk fills up"])
def test_a_store_that_cannot_grow_keeps_its_size_and_names_the_setting(phone, store, free):
    (phone.state / "free_disk").write_text(str(free))
    done = run(phone, "SIZE=2048; make_store")
    assert store.stat().st_size == 100 * MB
    assert done.returncode
    assert "stacks.s.failoverSize: a store of 2048 MB does not fit" in done.stderr


def test_a_store_gives_back_the_disk_that_a_failed_growth_took(phone, store):
    os.truncate(store, 700 * MB)
    assert run(phone, "make_store").returncode == 0
    assert store.stat().st_size == 100 * MB


def seen(*members):
    """Each manager answers with the present record, and these members."""
    view = f'cat "$KEPT/record"; echo; echo " {" ".join(members)} "'
    return f'call() {{ [ "$2" != view ] || {{ {view}; }}; }}'


@pytest.mark.parametrize(
    ("standby", "successor"),
    [("b/ready/active", ""), ("b/ready/pause", "c"), ("b/down/active", "c"), ("", "c")],
)
def test_a_standby_on_which_swarm_starts_no_task_is_replaced(phone, store, standby, successor):
    phone.write(f"{PLACE}/stacks/s/settings", "VOLUMES=s_data SIZE=100 FITTING='a b c'")
    phone.write(f"{PLACE}/stacks/s/record", "5 a b -")
    members = seen("a/ready/active", standby, "c/ready/active")
    later = 'replicate() { echo "$1"; }; view; now=$((now + PERIOD)); seed_standby'
    assert set(run(phone, f"{members}; {later}").stdout.split()) == {*successor}


@pytest.mark.parametrize(
    ("home", "seconds", "hands_over"),
    [
        ("a/down/active", 12, True),
        ("", 12, True),
        ("a/down/active", 5, False),
        ("a/ready/active", 12, False),
    ],
)
def test_a_home_that_the_managers_call_down_hands_over(phone, store, home, seconds, hands_over):
    phone.write(f"{PLACE}/stacks/s/record", "5 a b -")
    phone.write(f"{STORE}/live/s_data/_data/file", "")
    phone.write("var/lib/docker/volumes/s_data/cloudlet.protected", "")
    # All that the phone has noted is older at the second tick.
    earlier = f'for it in "$RUN"/down; do [ ! -e "$it" ] || echo $((now - {seconds})) >"$it"; done'
    ticks = f'job() {{ echo "$2"; }}; tick_as_home; {earlier}; tick_as_home'
    printed = run(phone, f"{seen(home, 'b/ready/active')}; {ticks}").stdout
    assert ("hand_over" in printed) == hands_over


def test_a_standby_whose_loop_is_stopped_takes_no_snapshot(phone, store):
    done = run(phone, "PHONE=b caller=a; answer_latest 5 a b -")
    assert done.returncode
    assert "cloudlet-failover does not run on b" in done.stderr


def test_a_phone_without_a_fence_does_not_become_the_home(phone, store):
    assert run(phone, "prepare").returncode == 0
    phone.program("nft", "echo 'Error: Could not process rule' >&2; exit 1")
    assert "a cannot fence the containers of s" in run(phone, "prepare").stderr


def test_the_report_has_the_error_of_a_fence_until_it_works_again(phone, store):
    phone.program("docker", "echo /run/netns/1")
    phone.program("nsenter", 'shift; "$@"')
    for refusal in ("Not supported", ""):
        phone.program("nft", f"echo {refusal} >&2; exit {len(refusal)}")
        run(phone, "containers=x; fence")
        assert report(phone).get("fence.error") == refusal


def test_a_volume_that_docker_has_removed_does_not_keep_the_others_in_their_store(phone, store):
    phone.write(f"{STORE}/live/s_data/_data/file", "precious")
    (phone.root / STORE / "live/s_dropped").mkdir()
    done = run(phone, "VOLUMES=s_data; rm -r $DOCKER/s_data; switch_off")
    assert done.returncode == 0, done.stderr
    assert (phone.root / "var/lib/docker/volumes/s_data/_data/file").read_text() == "precious"
    assert not (phone.root / STORE / "live").exists()


@pytest.mark.parametrize(("generation", "kept"), [("7", []), ("9", ["precious"])])
def test_a_snapshot_of_a_different_generation_does_not_replace_the_last_one(
    phone, store, generation, kept
):
    phone.write(f"{PLACE}/stacks/s/record", "5 b a -")
    phone.write(f"{STORE}/pins/latest", "old")
    phone.write(f"{STORE}/snapshots/old/s_data/_data/file", "precious")
    phone.write(f"{STORE}/snapshots/old/s_data/cloudlet.generation", "7")
    phone.write(f"{STORE}/snapshots/new/s_data/cloudlet.generation", generation)
    assert run(phone, "caller=b; answer_receive new").returncode == 0
    assert (phone.root / STORE / "pins/latest").read_text() == "new\n"
    aside = (phone.root / "var/lib/docker/volumes").glob("s_data.moved-*/_data/file")
    assert [file.read_text() for file in aside] == kept


@pytest.mark.parametrize(("request_", "generation"), [(":", "7"), ("begin_generation 900", "900")])
def test_a_former_standby_serves_only_with_its_new_generation(phone, store, request_, generation):
    phone.program("btrfs", 'cp -r "$4" "$5"')
    phone.write(f"{STORE}/pins/latest", "old")
    phone.write(f"{STORE}/snapshots/old/s_data/cloudlet.generation", "7")
    printed = run(phone, f"{request_}; make_live; generation_in live s_data").stdout
    assert printed.strip() == generation
