"""The phones' scripts on 32-bit ARM, with sizes above 4 GB and times after January 2038."""

import io
import os
import shutil
import tarfile
import time
from datetime import UTC, datetime

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.serialization import Encoding

from components.remote import shell
from components.storage.files.on_phone import unwrap_time
from components.storage.volumes import inventory
from tests.support.arm_emulation import ArmPhone
from tests.support.fake_phone import calling
from tests.support.volume_phone import DOCKER, VOLUMES

pytestmark = pytest.mark.slow

GB = 2**30
SIZE = 5 * GB + 4096
IN_2037, IN_2040 = 2_120_000_000, 2_210_000_000
DATA = f"{VOLUMES}/app_data/_data"


@pytest.fixture
def phone(tmp_path):
    phone = ArmPhone(tmp_path)
    phone.program("docker", DOCKER)
    phone.program("sync", "")
    phone.write("run/nothing", "")
    phone.set_clock(IN_2040)
    return phone


def sparse_file(phone, path, size=SIZE, written=IN_2040):
    phone.write(path, "")
    os.truncate(phone.root / path, size)
    os.utime(phone.root / path, (written, written))


def call(phone, script, commands):
    """Runs functions of a script or of lib.sh, and returns their output."""
    own = calling(shell.text(script), commands)
    done = phone.sh(phone.text(shell.text("lib.sh") + own))
    assert done.returncode == 0, done.stderr
    return done.stdout.strip()


def test_the_shell_and_its_tools_are_32_bit_arm_programs(phone):
    assert phone.sh("uname -m").stdout == "armv7l\n"


def test_the_inventory_has_the_size_and_the_newest_time_of_a_volume(phone):
    for name, written in {"old": IN_2037, "new": IN_2040, "wrong-clock": IN_2040 + 60}.items():
        sparse_file(phone, f"{DATA}/{name}", written=written)
    phone.program("du", f"printf '{SIZE // 1024}\\t.\\n'")
    printed = phone.succeeds("inventory.sh", str(IN_2040 + 1), "--all")
    (copy,) = inventory.parse("phone-1", printed, {}).copies
    assert (copy.size, copy.written) == (SIZE, IN_2040)


def test_a_restore_knows_the_size_of_the_volume_and_the_free_disk(phone):
    sparse_file(phone, f"{DATA}/one")
    sparse_file(phone, f"{DATA}/two")
    size, free, *_ = phone.succeeds("volume_replace.sh", "room", "app_data").split()
    assert int(size) == (2 * SIZE + 4096) // 1024
    assert int(free) * 1024 == pytest.approx(shutil.disk_usage(phone.root).free, abs=GB)


def test_free_space_is_right_on_a_disk_of_four_terabytes(phone):
    phone.program("stat", f"echo '{GB} * 4096'")
    assert call(phone, "volume_replace.sh", "free_kb .") == str(4 * GB)


@pytest.mark.parametrize("kilobytes", [SIZE // 1024, 3 * GB], ids=["5 GB", "3 TB"])
def test_an_interrupted_restore_is_listed_with_its_size(phone, kilobytes):
    phone.write(f"{DATA}/file", "")
    phone.write(f"{VOLUMES}/app_data/cloudlet.new/file", "")
    phone.program("du", f"printf '{kilobytes}\\t.\\n'")
    name, listed, _ = phone.succeeds("volume_replace.sh", "incomplete").split()
    assert (name, int(listed)) == ("app_data", kilobytes)


def test_cp_lists_the_size_and_the_time_of_a_file(phone, monkeypatch):
    sparse_file(phone, f"{DATA}/film")
    listed = phone.succeeds("volume_cp.sh", "list", "app_data", "1", ".")
    _, size, printed, _ = listed.partition("./film//")[0].splitlines()[-1].split()
    # Until 2038, the same number is a time in 1903.
    monkeypatch.setattr(time, "time", lambda: IN_2037)
    assert unwrap_time(int(printed)) == IN_2040 - 2**32
    monkeypatch.setattr(time, "time", lambda: IN_2040)
    assert (int(size), unwrap_time(int(printed))) == (SIZE, IN_2040)


def test_set_aside_files_are_listed_with_their_size_and_time(phone):
    sparse_file(phone, f"{DATA}/.cloudlet-set-aside/20400112-1.tar.gz")
    listed = phone.succeeds("set_aside_files.sh", "list")
    assert listed.split() == ["app_data", "20400112-1.tar.gz", str(SIZE), str(IN_2040)]


def test_a_backup_and_a_restore_keep_the_time_of_a_file(phone):
    sparse_file(phone, f"{DATA}/note", size=3)
    taken = phone.takes(b"", "volume.sh", "whole", "app_data")
    assert taken.returncode == 0, taken.stderr
    with tarfile.open(fileobj=io.BytesIO(taken.stdout)) as archive:
        assert archive.getmember("./note").mtime == IN_2040
    owner = f"{os.getuid()}:{os.getgid()}"
    unpacked = phone.takes(taken.stdout, "volume.sh", "unpack", "app_data", "app", owner, "755")
    assert unpacked.returncode == 0, unpacked.stderr
    assert (phone.root / VOLUMES / "app_data/cloudlet.new/note").stat().st_mtime == IN_2040


@pytest.mark.parametrize("size", [SIZE, 9 * GB], ids=["5 GB", "9 GB, too long for tar's octal"])
def test_the_phones_tar_writes_and_reads_the_size_of_a_large_file(phone, size):
    sparse_file(phone, f"{DATA}/film", size)
    header = phone.root / "header"
    listed = phone.sh(
        f"tar -C {phone.root / DATA} -cf - film | head -c 512 >{header}; tar -tvf {header}"
    )
    assert tarfile.TarInfo.frombuf(header.read_bytes(), "utf-8", "strict").size == size
    assert f" {size} 2040-" in listed.stdout


def test_the_size_of_a_scheduled_copy_is_read_from_restic(phone):
    snapshot = (
        '[{"time":"2040-01-12T16:53:20Z","hostname":"phone-1","tags":["0:0","755","files=2"],'
        f'"summary":{{"total_bytes_processed":{SIZE}}},"id":"abc"}}]'
    )
    parsed = call(phone, "read_copies.sh", f"echo '{snapshot}' | parse_snapshots place")
    assert parsed == (
        f"2040-01-12T16:53:20Z phone-1 0:0 755 abc place {SIZE} 2 2210000000 - 0 - 2210000000 -"
        " - - -"
    )


def test_the_newest_scheduled_copy_is_the_one_after_2038(phone):
    for written in (IN_2037, IN_2040):
        sparse_file(phone, f"var/lib/cloudlet-copies/volumes/v/snapshots/{written}", 1, written)
    assert phone.succeeds("read_copies.sh", "report") == f"kept\tv\t{IN_2040}\n"


@pytest.mark.parametrize(("tried", "is_due"), [(IN_2037, "yes"), (IN_2040 - 60, "no")])
def test_a_scheduled_copy_is_due_after_its_interval(phone, tried, is_due):
    phone.write("var/lib/cloudlet/copies/status/v", f"tried={tried}\nplaces=phone-2\n")
    assert call(phone, "programs/copies.sh", "EVERY=3600; yes_or_no is_due v") == is_due


def test_the_clock_is_compared_across_2038(phone):
    assert call(phone, "clock.sh", f"yes_or_no clock_is_off {IN_2040 + 1}") == "no"
    assert call(phone, "clock.sh", "clock_is_off 1000; echo $clock_error") == str(IN_2040 - 1000)


def test_the_watchdog_restarts_docker_only_when_the_clock_has_reached_its_certificate(phone):
    sparse_file(phone, "docker/swarm/certificates/swarm-node.crt", 1)
    script = f"""
    rounds=1
    sleep() {{ [ $((rounds -= 1)) -ge 0 ]; }}
    about_docker() {{
        case $1 in *Error*) echo not valid before ;; *) echo {phone.root}/docker ;; esac
    }}
    restart_once() {{ echo restarted; }}
    restart_if_clock_was_behind"""
    assert call(phone, "programs/watchdog.sh", script) == "restarted"
    phone.set_clock(1000)
    assert call(phone, "programs/watchdog.sh", script) == ""


def test_the_lifetime_of_a_certificate_is_read_across_2038(phone):
    key, name = Ed25519PrivateKey.generate(), x509.Name.from_rfc4514_string("CN=lab")
    begins, expires = (datetime.fromtimestamp(each, UTC) for each in (IN_2037, IN_2040))
    builder = x509.CertificateBuilder(name, name, key.public_key(), 1, begins, expires)
    phone.write("chain.pem", builder.sign(key, None).public_bytes(Encoding.PEM).decode())
    suffix = call(phone, "programs/renew_certificate.sh", f"bundle_suffix {phone.root}/chain.pem")
    assert suffix == f"-{IN_2037}-{IN_2040}"


def test_the_memory_limit_of_containers_is_right_on_a_phone_with_8_gb(phone):
    phone.write("proc/meminfo", f"MemTotal: {8 * GB // 1024} kB\n")
    limit = call(phone, "programs/keep_reserves.sh", "bytes_for_containers")
    assert int(limit) == 8 * GB - 384 * 2**20
    for used, fits in ((SIZE, "yes"), (8 * GB, "no")):
        phone.write("memory.stat", f"anon {used}\n")
        check = f"yes_or_no uses_at_most {limit} {phone.root}"
        assert call(phone, "programs/keep_reserves.sh", check) == fits


def test_the_network_of_an_address_above_128_is_right(phone):
    assert call(phone, "network.sh", "network_of 192.168.201.12 22") == "192.168.200.0/22"
