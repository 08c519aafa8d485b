"""Phones recover from a wifi drop, a power cut and heat, and nobody runs a command."""

import pytest

from tests.support.lab.harness import PHONES, wait_for
from tests.support.lab.monitoring import BATTERY
from tests.support.lab.phones import runs, switch
from tests.support.lab.power import FAULTS, PROMISED_SECONDS, cut_power, first_fault, switch_on
from tests.support.lab.shared_lab import change_settings

STACK = """
x-web: &web {image: "busybox:1", command: httpd -f -h /etc, stop_signal: SIGKILL}
services:
  everywhere: {<<: *web, deploy: {mode: global}}
  anywhere: *web
"""
DRAIN_SECONDS = 150


def all_answer():
    return not first_fault(PHONES, [f"everywhere:80:{len(PHONES)}", "anywhere:80:1"])


def nodes(lab):
    shown = "docker node ls --format '{{.Hostname}} {{.Status}} {{.Availability}}'"
    return dict(line.split(" ", 1) for line in lab.on("phone-1", shown).splitlines())


def change_drain_interval(lab, old, new):
    file = "/var/lib/cloudlet/drain-phones"
    edit = f"grep -q 'sleep {old} &' {file} && sed -i 's/sleep {old} &/sleep {new} \\&/' {file}"
    for phone in PHONES:
        lab.on(phone, edit)
        for action in ("stop", "start"):
            switch(lab, phone, action, "cloudlet-drain-phones")


@pytest.mark.promise("self-repair")
@pytest.mark.promise("docker")
class TestWithoutAComputer:
    @pytest.fixture(scope="class", autouse=True)
    @classmethod
    def _services(cls, lab):
        file = lab.folder / "power.yml"
        file.write_text(STACK)
        change_settings(lab, stacks={"power": {"file": str(file)}})
        lab.up().ok()
        assert wait_for(all_answer, 30)

    def test_all_services_answer_again_after_a_wifi_drop(self, lab):
        with FAULTS.wifi("phone-4"):
            assert wait_for(lambda: nodes(lab)["phone-4"] == "Down Active", 60, pause=1)
            assert not all_answer()
        assert wait_for(all_answer, PROMISED_SECONDS, pause=1)

    def test_all_services_answer_again_after_a_power_cut(self):
        cut_power()
        switch_on(*reversed(PHONES))
        assert wait_for(all_answer, PROMISED_SECONDS, pause=2)

    def test_a_service_moves_off_a_hot_phone(self, lab):
        def holders():
            return [it for it in PHONES if lab.on(it, "docker ps -q -f name=power_anywhere")]

        # The program must have started by itself after the power cut.
        assert all(runs(lab, phone, "cloudlet-drain-phones") for phone in PHONES)
        # The hot phone and the leader each look once a minute. The tests of alerts keep that timer.
        change_drain_interval(lab, 60, 2)
        (hot,) = holders()
        try:
            lab.on(hot, f"echo 600 >{BATTERY}/temp")
            others = [[phone] for phone in PHONES if phone != hot]
            assert wait_for(lambda: holders() in others, DRAIN_SECONDS), holders()
        finally:
            lab.on(hot, f"echo 296 >{BATTERY}/temp")
            assert wait_for(lambda: nodes(lab)[hot] == "Ready Active", DRAIN_SECONDS)
            change_drain_interval(lab, 2, 60)
