"""Three managers and an adopted worker, with the stack `still`."""

import json
import shutil
from concurrent.futures import ThreadPoolExecutor

from tests.support.lab import members_lab, small_swarm
from tests.support.lab.harness import LOOPBACK
from tests.support.lab.phones import docker_inventory, snapshot
from tests.support.lab.shared_lab import change_settings, shared


def record_as_found(lab):
    with ThreadPoolExecutor() as pool:
        found = pool.map(lambda it: docker_inventory(lab, it) | snapshot(lab, it), lab.phones)
    by_phone = dict(zip(lab.phones, found, strict=True))
    (lab.folder / members_lab.AS_FOUND).write_text(json.dumps(by_phone))


def adopt_worker(lab):
    phones = lab.value("phones")
    del phones["phone-4"]["address"]
    change_settings(lab, phones=phones)
    lab.config.write_text(members_lab.COMMENT + lab.config.read_text())
    lab.operations("adopt", "phone-4", "--cable", f"{LOOPBACK}:2204").ok()


def deploy(lab):
    record_as_found(lab)
    file = lab.folder / "still.yml"
    file.write_text(members_lab.STACK)
    small_swarm.configure(lab, stacks={"still": {"file": str(file)}}, swarm={"heartbeat": "3s"})
    adopt_worker(lab)
    (lab.folder / members_lab.FIRST_UP).write_text(lab.up().ok().output)
    shutil.copy(lab.config, lab.folder / members_lab.DEPLOYED_FILE)
    small_swarm.mark(lab)


lab = shared(deploy, phones=4)
