"""The memory and the disk that a phone keeps from its services."""

import pytest

from components.remote import shell
from tests.support.fake_phone import ONE_ROUND, calling

RESERVE = "var/lib/docker/cloudlet-reserve"
GROUP = "sys/fs/cgroup/docker"
PROGRAM = shell.program("keep_reserves.sh")


def one_round(phone, *arguments):
    phone.sh(ONE_ROUND + phone.text(PROGRAM), *arguments)


def parts(phone):
    return sorted(int(file.name) for file in (phone.root / RESERVE).iterdir())


@pytest.fixture
def filled(phone):
    phone.program("fallocate", '[ ! -e "$STATE/full" ] && echo blocks >"$3"\n')
    one_round(phone)
    return phone


def fill_disk(phone):
    (phone.state / "free_disk").write_text("0")
    (phone.state / "full").touch()


@pytest.mark.parametrize(
    ("total_mb", "used_mb", "limit_mb"), [(600, 0, 500), (8000, 7000, 7616), (600, 520, None)]
)
def test_containers_get_a_common_limit_unless_they_use_more_now(phone, total_mb, used_mb, limit_mb):
    phone.write("proc/meminfo", f"MemTotal: {total_mb * 1024} kB\n")
    phone.write(f"{GROUP}/memory.stat", f"anon {used_mb << 20}\nfile {9000 << 20}\n")
    phone.write(f"{GROUP}/memory.max", "max\n")
    (phone.state / "free_disk").write_text("0")
    one_round(phone)
    assert phone.read(f"{GROUP}/memory.max") == f"{limit_mb << 20 if limit_mb else 'max'}\n"


def test_with_systemd_and_cgroups_2_the_daemons_get_a_minimum(phone):
    phone.with_systemd()
    phone.program("systemctl", 'echo "$*" >>"$STATE/set"\n')
    (phone.state / "free_disk").write_text("0")
    one_round(phone)
    orders = (phone.state / "set").read_text()
    assert "set-property --runtime system.slice MemoryMin=208M\n" in orders
    assert "set-property --runtime docker MemoryMin=128M\n" in orders
    assert not (phone.root / GROUP).exists()


@pytest.mark.parametrize(
    ("group", "file", "limit", "lifted"),
    [
        (GROUP, "memory.swap.max", 0, "max"),
        ("sys/fs/cgroup/memory/docker", "memory.memsw.limit_in_bytes", 500 << 20, "-1"),
    ],
)
def test_containers_get_no_swap_while_the_program_runs(phone, group, file, limit, lifted):
    if group != GROUP:
        (phone.root / "sys/fs/cgroup/cgroup.controllers").unlink()
    phone.write("proc/meminfo", f"MemTotal: {600 * 1024} kB\n")
    phone.write(f"{group}/memory.stat", "anon 0\n")
    phone.write(f"{group}/{file}", "")
    (phone.state / "free_disk").write_text("0")
    one_round(phone)
    assert phone.read(f"{group}/{file}") == f"{limit}\n"
    phone.sh(phone.text(calling(PROGRAM, "find_cgroup; lift_limits")))
    assert phone.read(f"{group}/{file}") == f"{lifted}\n"


@pytest.mark.parametrize(("used_mb", "is_limited"), [(100, True), (520, False)])
def test_with_systemd_the_containers_slice_gets_a_limit_and_no_swap(phone, used_mb, is_limited):
    phone.with_systemd()
    phone.write("proc/meminfo", f"MemTotal: {600 * 1024} kB\n")
    phone.write("sys/fs/cgroup/system.slice/memory.stat", f"anon {used_mb << 20}\n")
    (phone.state / "free_disk").write_text("0")
    one_round(phone)
    order = f"systemctl set-property --runtime system.slice MemoryMax={500 << 20} MemorySwapMax=0"
    assert (order in phone.asked()) == is_limited


def test_the_reserve_stays_while_root_can_still_write(filled):
    (filled.state / "free_disk").write_text("0")
    one_round(filled, "release")
    assert parts(filled) == list(range(1, 17))


def test_a_reserve_that_was_copied_to_another_disk_as_holes_is_filled_again(filled):
    copied = filled.root / RESERVE / "7"
    with copied.open("wb") as file:
        file.write(b"one block")
        file.truncate(8 << 20)
    one_round(filled)
    assert parts(filled) == list(range(1, 17))
    assert copied.stat().st_blocks * 512 >= copied.stat().st_size


def test_up_uses_only_half_of_the_reserve_and_docker_gets_the_rest(filled):
    fill_disk(filled)
    for number in range(10):
        filled.succeeds("programs.sh", str(50 + number), "0", "100", KEEP_RESERVES=f"# {number}")
    assert parts(filled) == list(range(9, 17))
    one_round(filled, "release")
    assert parts(filled) == list(range(10, 17))


def test_a_full_disk_does_not_replace_a_file_by_half_of_one(phone):
    phone.write("etc/conf.d/docker", "DOCKER_OPTS=--debug\n")
    (phone.root / "etc/conf.d/docker.new").symlink_to("/dev/full")
    done = phone.run("engine.sh", "cloudlet")
    assert "check that the phone's disk is not full" in done.stderr
    assert phone.read("etc/conf.d/docker") == "DOCKER_OPTS=--debug\n"
    (phone.root / "etc/conf.d/docker.new").unlink()
    phone.succeeds("engine.sh", "cloudlet")
    assert phone.read("etc/conf.d/docker").count("DOCKER_OPTS=--debug\n") == 1


def test_without_the_program_the_reserve_goes(filled):
    filled.succeeds("programs.sh", "100", "0", "100")
    assert not (filled.root / RESERVE).exists()


@pytest.mark.parametrize(
    ("pid", "event", "pauses"),
    [
        ("$$", ":", 12),
        ("$$", f"rm -f /{RESERVE}/1", 3),
        ("$$", f"rm -f /{RESERVE}/7", 3),
        ("$task", "kill $task; command wait $task", 3),
        ("''", ":", 1),
    ],
    ids=["all is well", "the reserve is used", "a gap", "Docker ends", "no Docker has served yet"],
)
def test_an_idle_phone_skips_rounds_only_while_all_is_well(filled, pid, event, pauses):
    driver = f"""
        command sleep 9 >/dev/null 2>&1 & task=$!
        sleep() {{ :; }}
        wait() {{ pauses=$((pauses + 1)); [ $pauses != 3 ] || {{ {event}; }}; }}
        await_round {pid} /{RESERVE}; echo $pauses; kill $task
    """
    assert filled.sh(filled.text(calling(PROGRAM, driver))).stdout == f"{pauses}\n"
