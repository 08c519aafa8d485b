"""The registry, `forward`, `cp` and `backup` on a phone with Alpine's BusyBox and Docker 29."""

import random
import socket

import pytest
import yaml

from tests.support.lab import small_swarm
from tests.support.lab.daily_stack import until_ctrl_c

pytestmark = pytest.mark.slow

PHONE = "phone-1"
DATA = random.Random(0).randbytes(2_000_000)


@pytest.fixture(scope="class")
def site(lab, own_stack):
    stack = yaml.safe_load(small_swarm.PAGE_IN_VOLUME)
    placement = {"constraints": [f"node.labels.cloudlet.phone == {PHONE}"]}
    stack["services"]["page"]["deploy"] = {"placement": placement}
    own_stack.write(yaml.safe_dump(stack))
    lab.up().ok()
    return own_stack.name


@pytest.mark.promise("alpine")
class TestAlpinesTools:
    def test_the_registry_starts_and_the_lab_has_no_problem(self, lab, site):
        assert "CONFIG_NC_110_COMPAT=y" in lab.on(PHONE, "busybox bbconfig")
        assert lab.on(PHONE, "docker info --format {{.ServerVersion}}").startswith("29.")
        assert lab.on(PHONE, "docker ps -q -f name=cloudlet-registry")
        lab.operations("status", "--check").ok()

    def test_a_file_goes_in_by_cp_and_comes_out_by_forward_with_the_servers_close(
        self, lab, site, tmp_path
    ):
        (tmp_path / "large").write_bytes(DATA)
        lab.operations("cp", str(tmp_path / "large"), f"{site}_www:/").ok()
        with until_ctrl_c(lab, "forward", f"{site}_page", "8000") as lines:
            host, port = next(lines).split()[0].split(":")
            with socket.create_connection((host, int(port)), 30) as client:
                client.sendall(b"GET /large HTTP/1.0\r\n\r\n")
                assert client.makefile("rb").read().endswith(DATA)

    def test_a_backup_brings_a_deleted_file_back(self, lab, site, tmp_path):
        file, note = str(tmp_path / "lab.age"), f"/var/lib/docker/volumes/{site}_www/_data/note"
        lab.on(PHONE, f"echo precious >{note}")
        lab.operations("backup", "--file", file).ok()
        lab.on(PHONE, f"rm {note}")
        lab.operations("restore", file, "--volumes", site, "--yes").ok()
        assert lab.on(PHONE, f"cat {note}") == "precious\n"
