"""Services that share mounted code and settings, as a benchmark of microservices does."""

import shutil

import pytest
import yaml

from tests.support.file_trees import write
from tests.support.lab import small_swarm
from tests.support.lab.harness import PHONES, ROOT, wait_for
from tests.support.lab.shared_lab import change_settings
from tests.support.lab.volume_data import VOLUMES, pinned

pytestmark = pytest.mark.slow

LATE, DYING = "phone-4", "phone-3"
MAIN = "echo {} $(cat /config/* /keys/*) >/tmp/said; exec sleep 1d\n"
SERVICES = ("posts", "users")


class Network:
    def __init__(self, lab, name):
        self.lab, self.name, self.folder = lab, name, lab.folder / name
        self.phones = lab.value("phones")
        write(self.folder, {"config/a.conf": b"settings\n", "keys/a.pem": b"key\n"})
        self.edit(MAIN.format("first"))
        self.scale(3)
        early = {key: it for key, it in self.phones.items() if key != LATE}
        change_settings(lab, phones=early, stacks={name: {"compose": str(self.folder)}})

    def scale(self, replicas):
        service = {
            "image": "busybox:1",
            "init": True,
            "command": "sh -e /src/main.sh",
            "volumes": ["./src:/src:ro", "./config:/config:ro", "./keys:/keys:ro"],
        }
        services = {"posts": service | {"deploy": {"replicas": replicas}}, "users": service}
        write(self.folder, {"compose.yaml": yaml.safe_dump({"services": services}).encode()})

    def edit(self, text):
        write(self.folder, {"src/main.sh": text.encode()})

    def said(self, phones=PHONES):
        """By phone, what each running task has read at its start."""
        names = " ".join(f"-f name={self.name}_{it}" for it in SERVICES)
        line = f"for it in $(docker ps -q {names}); do docker exec $it cat /tmp/said; done; true"
        found = {phone: self.lab.on(phone, line).splitlines() for phone in phones}
        print(found)
        return found

    def runs(self, word, count, phones=PHONES):
        lines = [line for each in self.said(phones).values() for line in each]
        return lines == [f"{word} settings key"] * count


@pytest.fixture(scope="class")
def network(lab, own_stack):
    return Network(lab, own_stack.name)


@pytest.mark.promise("released-folders")
class TestReleasedFolders:
    def test_shared_folders_pin_nothing_and_notes_appear_once(self, lab, network):
        assert "pin none" in lab.up().ok().output
        assert network.runs("first", 4)
        assert all(network.said(PHONES[:3]).values())
        again = lab.pulumi("preview", "--expect-no-changes").ok()
        assert "pin none" not in again.output

    def test_a_typo_rolls_back_to_the_old_files_also_on_a_new_phone(self, lab, network):
        change_settings(lab, phones=network.phones)
        network.edit("ecoh typo\n")
        done = lab.up()
        assert done.status
        assert "the old version runs again" in done.output
        assert wait_for(lambda: network.runs("first", 4), 60, pause=3)
        versions = f"cat {VOLUMES}/{network.name}_dir-src.release/_data/*/main.sh"
        assert "first" in lab.on(LATE, versions)

    def test_a_clone_without_the_keys_deploys_an_edit_to_all_four_phones(self, lab, network):
        shutil.rmtree(network.folder / "keys")
        for receipt in ROOT.glob(f".cloudlet/mirrors/*/{network.name}_*"):
            receipt.unlink()
        network.edit(MAIN.format("second"))
        network.scale(4)
        planned = lab.operations("preview").ok().output
        assert "subpath" in planned
        assert "dir-src-" not in planned
        output = lab.up().ok().output
        assert network.runs("second", 5)
        assert all(network.said().values())
        assert lab.on(PHONES[0], "docker service ls").count("_dir-src-") == 1
        source = next(it for it in output.split() if "_dir-keys.release:/" in it)
        lab.operations("cp", source.removeprefix("FROM="), str(network.folder / "keys")).ok()
        assert (network.folder / "keys/a.pem").read_text() == "key\n"

    def test_the_stack_goes_on_when_a_phone_dies(self, lab, network):
        others = [it for it in PHONES if it != DYING]
        small_swarm.switch_off(lab, DYING)
        try:
            assert wait_for(lambda: network.runs("second", 5, others), 90, pause=3)
            network.edit(MAIN.format("third"))
            lab.up().ok()
            assert network.runs("third", 5, others)
        finally:
            lab.lab("start", DYING).ok()
        assert wait_for(lambda: " ready " in small_swarm.members(lab)[DYING], 120, pause=3)


def test_a_typo_in_a_writable_folder_rolls_back_and_its_data_stays(lab, own_stack):
    service = {"image": "busybox:1", "init": True, "command": "sh -e /app/main.sh"}
    service |= {"volumes": ["./app:/app"], "deploy": pinned(PHONES[0])}
    own_stack.write(yaml.safe_dump({"services": {"web": service}}), "compose")
    write(lab.folder, {"app/main.sh": b"echo start >>/app/starts; exec sleep 1d\n"})
    lab.up().ok()
    write(lab.folder, {"app/main.sh": b"ecoh typo\n"})
    assert "the old version runs again" in lab.up().output
    starts = lab.on(PHONES[0], f"cat {VOLUMES}/{own_stack.name}_dir-app/_data/starts")
    assert starts.count("start") >= 2
