"""The real store on a phone: it behaves as the simulation's, and it spares the flash."""

import base64
import json
import re
import shlex
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from hypothesis import Phase, example, given, settings
from hypothesis import strategies as st

from components.storage.failover import failover_package
from tests.simulation import contract, imitated_rig
from tests.support.lab import marker_stack, released
from tests.support.lab.harness import NAME, ROOT, wait_for
from tests.support.lab.protected_stack import read, record

pytestmark = [pytest.mark.slow, pytest.mark.phones(1)]

PHONE = "phone-1"
PLACE = "/var/lib/cloudlet-failover"
COMMITS_A_SECOND, SECONDS = 6, 120


def on(command, stdin=b""):
    words = ["docker", "exec", "-i", f"cloudlet-{NAME}-{PHONE}", "sh", "-ec", command]
    done = subprocess.run(words, input=stdin, capture_output=True, timeout=600, check=False)
    assert done.returncode == 0, done.stderr.decode()
    return done.stdout.decode()


@pytest.fixture(scope="module", autouse=True)
def rig(lab):
    on(
        "mkdir -p /rig/failover; tar -xC /rig/failover",
        base64.b64decode(failover_package.archive()),
    )
    for file in (Path(contract.__file__), Path(__file__).with_name("real_rig.py")):
        on(f"cat >/rig/{file.name}", file.read_bytes())
    mirror = {"registry-mirrors": [lab.value("engine")["registryMirror"]]}
    on("mkdir -p /etc/docker; cat >/etc/docker/daemon.json", json.dumps(mirror).encode())
    marker_stack.switch_service(lab, PHONE, "start", "docker")
    assert wait_for(lambda: read(lab, PHONE, "docker ps"), 60)


def numbered(text):
    """``pin send1`` is ``[("pin", 0), ("send", 1)]``."""
    return [(name, int(number or 0)) for name, number in re.findall(r"([a-z_]+)(\d*)", text)]


def operations(*names):
    return st.tuples(st.sampled_from(names), st.integers(0, 3))


PROTECT = "write create_live seal open write take_snapshot send"
ANY = operations(*contract.OF_THE_STORE, *contract.OF_THE_VOLUME, "write", "take_snapshot")


@settings(max_examples=12, derandomize=True, phases=[Phase.explicit, Phase.generate])
@given(
    st.lists(ANY, min_size=12, max_size=20).map(lambda more: numbered(PROTECT) + more),
    operations(*contract.OF_THE_STORE),
)
@example(
    numbered(f"{PROTECT} write take_snapshot send_changes close unseal write"), ("delete_live", 0)
)
@example(numbered(f"{PROTECT} close set_aside delete_live restore_live3 seal open"), ("pin", 0))
@example(
    numbered(f"{PROTECT} take_snapshot send_half take_snapshot send_changes1 pin"), ("unpin", 0)
)
@example(
    numbered(f"{PROTECT} close unseal write delete_live restore_live seal"), ("take_snapshot", 0)
)
@example(numbered(f"{PROTECT} close delete_live"), ("restore_live", 2))
@example(numbered(f"{PROTECT} write take_snapshot"), ("send_changes", 0))
@example(numbered("seal_missing write take_snapshot delete_live"), ("create_live", 0))
def test_the_imitated_store_is_no_kinder_than_btrfs(steps, last):
    asked = shlex.quote(json.dumps([steps, last]))
    seen, after_power_cut = json.loads(on(f"python3 /rig/real_rig.py {asked}"))
    imitated = [imitated_rig.perform(steps, last, loses_unsynced=it) for it in (True, False)]
    for real_step, imitated_step in zip(seen, imitated[0][0], strict=True):
        assert real_step == imitated_step
    assert after_power_cut in [outcome for _, outcome in imitated]


def released_program(tmp_path):
    """The shell program of the fourth release, as its `up` installs it."""
    packed = subprocess.check_output(["git", "archive", released.FOURTH, "components"], cwd=ROOT)
    subprocess.run(["tar", "-x"], input=packed, cwd=tmp_path, check=True)
    code = "from components.remote import shell; print(shell.program('failover.sh'))"
    return subprocess.check_output([sys.executable, "-c", code], cwd=tmp_path)


def on_new_flash(name, make_store=""):
    """Makes a disk with ext4, and perhaps a store on it. Returns the disk's device, and the folder
    for the data."""
    on(f"""truncate -s 1G /var/lib/docker/{name}.flash
    mkfs.ext4 -q -E lazy_itable_init=0,lazy_journal_init=0 /var/lib/docker/{name}.flash
    mkdir -p /flash/{name} /var/lib/docker/cloudlet-failover
    mount -o loop,noatime /var/lib/docker/{name}.flash /flash/{name}""")
    device = Path(on(f"findmnt -no SOURCE /flash/{name}").strip()).name
    if not make_store:
        return device, f"/flash/{name}"
    live = f"/run/cloudlet-failover/{name}/store/live"
    on(f"""mount --bind /flash/{name} /var/lib/docker/cloudlet-failover
    {make_store}
    umount -l /var/lib/docker/cloudlet-failover
    btrfs subvolume create {live}""")
    return device, live


def bytes_for_a_commit(name, device, folder):
    """With a snapshot in each minute, as the failover program takes them."""

    def written():
        on(f"sync -f {folder}; sync -f /flash/{name}")
        return int(on(f"cat /sys/block/{device}/stat").split()[6]) * 512

    psql = f"docker exec -i -e PGPASSWORD=x {name} psql -q -h 127.0.0.1 -U postgres"
    on(f"""docker run -d --name {name} --network none -e POSTGRES_PASSWORD=x \
        -v {folder}/data:/var/lib/postgresql/data postgres:14-alpine
    for _ in $(seq 120); do {psql} -c 'select 1' && break; sleep 1; done
    {psql} -c 'create table n (n serial primary key)' -c 'vacuum analyze' -c checkpoint""")
    before = written()
    # At fixed times, because the file systems also write on timers: if a busy computer stretched
    # the run, each commit would seem to cost more.
    commits = "select now() as began \\gset\n" + "".join(
        "insert into n default values;\n"
        f"select pg_sleep_until(:'began'::timestamptz + '{(it + 1) / COMMITS_A_SECOND:.3f} s');\n"
        for it in range(60 * COMMITS_A_SECOND)
    )
    for minute in range(SECONDS // 60):
        if folder.endswith("/live"):
            on(f"btrfs subvolume snapshot -r {folder} {folder}/../snapshots/{minute}")
        on(f"{psql} -v ON_ERROR_STOP=1", commits.encode())
    return (written() - before) / SECONDS / COMMITS_A_SECOND


def test_a_home_writes_at_most_four_fifths_of_what_the_fourth_release_wrote(tmp_path):
    """Prints the manual's figures. They have all that reaches the flash: ext4's journal, too."""
    if reason := released.missing():
        pytest.skip(reason)
    on(f"mkdir -p {PLACE}/stacks/old; cat >{PLACE}/failover.sh", released_program(tmp_path))
    on(f"""echo PHONE=a TICK=10 MANAGERS=a >{PLACE}/settings
    echo VOLUMES=none SIZE=400 FITTING=a >{PLACE}/stacks/old/settings
    docker pull -q postgres:14-alpine""")
    places = {
        "plain": on_new_flash("plain"),
        "old": on_new_flash("old", f"sh {PLACE}/failover.sh on old prepare"),
        "new": on_new_flash("new", "python3 /rig/real_rig.py make new 400"),
    }
    with ThreadPoolExecutor(len(places)) as pool:
        counted = pool.map(lambda name: bytes_for_a_commit(name, *places[name]), places)
        cost = dict(zip(places, counted, strict=True))
    a_day = {name: it * COMMITS_A_SECOND * 86400 / 1e9 for name, it in cost.items()}
    record("kB for a commit", **{name: it / 1000 for name, it in cost.items()})
    record("GB a day", **a_day)
    assert cost["new"] <= 0.8 * cost["old"]
