"""What the first `up` makes of phones that differ as the field's do."""

import re
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from components.phones.survey import survey
from components.remote import shell
from tests.support.keys import public_key
from tests.support.lab.asking import WIFI_PASSWORD, changed, container, host_of, whole
from tests.support.lab.harness import KINDS, PHONES, ROOT, own_configuration
from tests.support.lab.shared_lab import change_settings

SCRIPTS = {
    "contact.sh": ["PHONE", "cloudlet", "NOW"],
    "engine.sh": ["cloudlet"],
    "network.sh": ["PHONE", "ADDRESS", "4789"],
    "clock.sh": ["NOW"],
    "preflight.sh": ["host"],
    "survey.sh": ["cloudlet"],
    "daemon_json.sh": ["PHONE", "read"],
    "root_rule.sh": ["TOOL", "cloudlet"],
    "boot_identity.sh": [],
    "wifi_address.sh": [],
    "name_servers.sh": [],
    "wifi.sh": ["join", "cloudlet", "", "ut-public"],
}


def run_every_script(lab, phone, path):
    values = {
        "PHONE": phone,
        "ADDRESS": lab.value("phones")[phone]["address"],
        "TOOL": "doas" if "doas" in KINDS[phone] else "sudo",
    }
    key = public_key(ROOT / lab.value("ssh")["privateKeyFile"])
    secrets = {
        "contact.sh": {"PUBLIC_KEY": f"{key} cloudlet"},
        "wifi.sh": {"WIFI_PASSWORD": WIFI_PASSWORD, "SWITCH": ""},
        "daemon_json.sh": {"CONTENT": ""},
    }
    command = ["docker", "exec", "-i", container(phone), "env", f"PATH={path}", "sh", "-s", "--"]
    for script, arguments in SCRIPTS.items():
        values["NOW"] = str(int(time.time()))
        done = subprocess.run(
            [*command, *(values.get(word, word) for word in arguments)],
            input=shell.script(script, secrets.get(script)),
            capture_output=True,
            text=True,
            timeout=60,
            check=False,
        )
        assert done.returncode == 0, f"{script}: {done.stderr}"


@pytest.mark.promise("no-change")
class TestAfterTheFirstUp:
    def test_phones_were_made_ready_side_by_side(self, lab):
        lines = (lab.folder / "first-up.txt").read_text().splitlines()

        def at(phone, word):
            return next(i for i, line in enumerate(lines) if f"{phone}-contact {word}" in line)

        assert max(at(it, "creating") for it in PHONES) < min(at(it, "created") for it in PHONES)

    @pytest.mark.slow
    def test_a_variable_has_traced_plain_pulumi_with_its_plugins(self, lab):
        log = (lab.folder / "first-up.debug.log").read_text()
        assert re.search(r"phone-2-preflight  register command:remote:Command  [\d.]+ s  ok", log)
        assert re.search(r"phone-2  contact\.sh  [\d.]+ s  exit 0", log)

    @pytest.mark.parametrize("phone", [one for one in PHONES if "systemd" in KINDS[one]])
    def test_a_phone_refuses_to_suspend(self, lab, phone):
        manager = "org.freedesktop.login1 /org/freedesktop/login1 org.freedesktop.login1.Manager"
        assert lab.on(phone, f"busctl call {manager} CanSuspend").split() == ["s", '"no"']

    def test_a_survey_reports_what_a_phone_of_each_kind_has(self, lab):
        with ThreadPoolExecutor() as pool:
            seen = list(pool.map(survey, [host_of(lab, phone) for phone in PHONES]))
        assert {it.docker.state for it in seen} == {"running"}
        assert [it.firewall is not None for it in seen] == ["firewall" in KINDS[p] for p in PHONES]

    @pytest.mark.parametrize(
        "phone",
        [pytest.param(it, marks=() if it == "phone-3" else pytest.mark.slow) for it in PHONES],
    )
    def test_a_second_run_of_every_script_changes_nothing(self, lab, phone):
        """With the phone's own programs, and with all of BusyBox's in front of those."""
        before = whole(lab, phone)
        lab.on(phone, "mkdir -p /run/bb && busybox --install -s /run/bb")
        for path in ("/usr/sbin:/usr/bin:/sbin:/bin", "/run/bb:/usr/sbin:/usr/bin:/sbin:/bin"):
            run_every_script(lab, phone, path)
        assert whole(lab, phone) == before

    def test_the_four_only_admit_a_fifth_phone_and_written_host_keys_change_nothing(self, lab):
        before, shown = lab.value("phones"), lab.outputs()["phones"]
        four = {name: it | {"hostKey": shown[name]["hostKey"]} for name, it in before.items()}
        fifth = own_configuration(6)["cloudlet:phones"]["phone-5"]
        change_settings(lab, phones=four | {"phone-5": fifth})
        touched = changed(lab.pulumi("preview").ok())
        change_settings(lab, phones=before)
        assert "phone-5-engine" in touched
        of_the_four = {name for name in touched if any(phone in name for phone in PHONES)}
        assert of_the_four == {f"{phone}-phones-only" for phone in PHONES}
