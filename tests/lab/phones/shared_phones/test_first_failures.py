"""A stranger's first phone: each `up` fails for a different reason, and the next one goes on.
One file reports each failure, and has none of their secrets."""

import base64
import json
import re
import urllib.parse
from datetime import UTC, datetime

import pytest

from components.names import certificates
from tests.support.lab.harness import KINDS, LOOPBACK, ROOT, Lab, own_configuration, wait_for
from tests.support.lab.phones import snapshot
from tests.support.lab.power import FAULTS
from tests.support.lab.shared_lab import change_settings

PHONE = "phone-5"
WIFI = "Jürgen's Dachboden 7"
SECRETS = {
    "password": "phone+pw/8d1f0c",
    "wifiPassword": "wifi pw&51be77",
    "backupPassword": "copies-pw-0a93e4d2c7",
    "secrets.TOKEN": 'lab"tok/en+c44e19?',
    'logins["ghcr.io"].password': "login-pw-77f2ab",
    "authority": certificates.new_authority("dev", "local", datetime.now(UTC)),
    "stacks.app.variables.OWN": "stack>pw~e05d36",
}
WRONG_PASSWORD = "misheard-2b7e41"
WRONG_WIFI_PASSWORD = "mistyped-93c0d8"
OTHER_WIFI = "Nachbar-4e1a"
# The service prints its secrets in several encodings, and fails.
APP = """
services:
  leak:
    image: busybox:1
    environment: {TOKEN: "${TOKEN}", OWN: "${OWN}"}
    healthcheck: {test: ["CMD", "false"]}
    deploy: {restart_policy: {delay: 100ms}}
    command:
      - sh
      - -c
      - |
        echo "$$TOKEN $$OWN"
        for it in "$$TOKEN" "user:$$OWN"; do printf %s "$$it" | busybox base64; done
        printf %s "$$TOKEN" | busybox xxd -p
        echo 'the table orders is missing'
        exit 3
"""
FIXED_APP = """
services:
  leak:
    image: busybox:1
    environment: {TOKEN: "${TOKEN}", OWN: "${OWN}"}
    command: sleep 86400
    stop_signal: SIGKILL
    deploy: {update_config: {monitor: 1s}}
"""
OWNERS_RULE = 'tcp dport 8443 accept comment "owner"'
# The rule is in no file, so it would not outlive a restart of the firewall.
OWNERS_SETTINGS = f"""set -e
echo 'cloudlet:{SECRETS["password"]}' | chpasswd
mkdir -p /etc/docker && echo '{{"labels": ["owner=ada"]}}' >/etc/docker/daemon.json
nft 'add rule inet filter input {OWNERS_RULE}'
"""
SWITCH = "/sys/class/power_supply/bq24190-charger/charge_type"
# Reading a folder fails, as reading this phone's `temp` does. Its switch has passed the test.
NEXUS_5 = f"""
cd /sys/class/power_supply && mv battery/temp /var/tmp && mkdir battery/temp bq24190-charger
echo USB >bq24190-charger/type && echo Fast >{SWITCH}
mkdir -p /var/lib/cloudlet
echo "proven 0 none - $(uname -r)" >/var/lib/cloudlet/limit-charging.proof
"""
# The link makes the kernel refuse the equal one that the check tries. Without --make-private, the
# simulator would write the real memory into this file.
DEFECTS = """set -e
busybox ip link add taken type vxlan id 42 dstport 4790
sed 's/^MemTotal:.*/MemTotal: 262144 kB/' /proc/meminfo >/run/meminfo
mount --make-private /proc/meminfo && mount --bind /run/meminfo /proc/meminfo
mkdir -p /var/lib/docker && mount -t tmpfs -o size=9m small /var/lib/docker
"""


def set_secrets(lab, secrets):
    pairs = (f"--secret={path}={value}" for path, value in secrets.items())
    lab.pulumi("config", "set-all", "--path", *pairs).ok()


def report(lab):
    file = lab.folder / "report.txt"
    lab.operations("report", "--file", str(file)).ok()
    return file.read_text()


def forms(value):
    data = value.encode()
    yield from (value, data.hex(), urllib.parse.quote(value), json.dumps(value)[1:-1])
    for before in (b"", b"user:", b"x"):
        yield base64.b64encode(before + data).decode()[8:-4]


def logs(lab):
    return {file.name: file.read_text() for file in (lab.folder / ".cloudlet" / "logs").iterdir()}


def failed_up(lab):
    done = lab.up()
    assert done.status != 0
    assert "Traceback" not in done.output
    return done.output


@pytest.fixture(scope="class")
def own(lab, tmp_path_factory):
    """A blank postmarketOS phone beside the shared lab, with a file and a state of its own."""
    lab.lab("up", "5", f"--kind={PHONE}={KINDS['phone-3']}", f"--images-for={lab.config}").ok()
    made = Lab(tmp_path_factory.mktemp("Jürgen M stranger"))
    made.on(PHONE, OWNERS_SETTINGS + NEXUS_5)
    made.lab("air", PHONE, "add", WIFI, "--password", SECRETS["wifiPassword"]).ok()
    (made.folder / "app.yml").write_text(APP)
    made.configure(
        phones={PHONE: own_configuration(5)["cloudlet:phones"][PHONE] | {"role": "manager"}},
        wifi={"ssid": WIFI, "forget": [OTHER_WIFI]},
        stacks={"app": {"file": str(made.folder / "app.yml")}},
        logins={"ghcr.io": {"username": "ada"}},
        secrets=None,
    )
    set_secrets(made, SECRETS | {"password": WRONG_PASSWORD, "wifiPassword": WRONG_WIFI_PASSWORD})
    yield made
    names = FAULTS.lab.phone_named(PHONE)
    FAULTS.docker.run("rm", "--force", "--volumes", names.container)
    FAULTS.docker.run("volume", "rm", names.volume)


@pytest.fixture(scope="class")
def reports():
    """The report after each failure."""
    return {}


@pytest.mark.promise("preflight")
@pytest.mark.promise("wifi")
@pytest.mark.promise("docker")
@pytest.mark.promise("firewall")
@pytest.mark.promise("secrets")
class TestAStrangersFirstPhone:
    def test_a_wrong_password_is_named_as_that(self, own):
        printed = failed_up(own)
        assert f"{PHONE}: cloudlet@{LOOPBACK} accepts neither the key" in printed
        assert WRONG_PASSWORD not in printed
        set_secrets(own, {"password": SECRETS["password"]})

    def test_a_phone_that_is_off_is_named_before_another_is_touched(self, own):
        before, phones = snapshot(own, PHONE), own.value("phones")
        absent = own_configuration(6)["cloudlet:phones"]["phone-6"]
        change_settings(own, phones=phones | {"phone-6": absent})
        assert f"phone-6 does not answer at {LOOPBACK}:2206" in failed_up(own)
        assert snapshot(own, PHONE) == before
        own.destroy().ok()
        change_settings(own, phones=phones)

    def test_one_error_names_all_that_the_phone_lacks_before_docker_starts(self, own, reports):
        own.on(PHONE, DEFECTS)
        printed = failed_up(own)
        own.on(PHONE, "ip link delete taken && umount /proc/meminfo /var/lib/docker")
        assert own.on(PHONE, "pidof dockerd || true") == ""
        defects = (
            r"this phone cannot join a swarm:\n"
            r" +- the kernel has no VXLAN .*\n"
            r" +- 256 MB of memory, but it needs 400\n"
            r" +- \d MB free under /var/lib/docker, but it needs 500\n"
        )
        assert re.search(defects, printed), printed
        # This error is the command plugin's, so no code of ours sees it.
        text = reports["preflight"] = report(own)
        assert re.search(rf"{PHONE}-preflight +error: (.*\n)*?.*{defects}", text), text

    def test_a_wrong_wifi_password_leaves_the_phone_on_its_old_wifi(self, own, reports):
        assert "it refuses the password" in failed_up(own)
        active = own.on(PHONE, "nmcli -t -f NAME,DEVICE connection show --active")
        assert "ut-public:wlan0" in active.splitlines()
        text = reports["wifi"] = report(own)
        assert "could not join wifi '[wifi]': it refuses the password" in text
        assert "## Debug log\nnone" in text
        set_secrets(own, {"wifiPassword": SECRETS["wifiPassword"]})

    def test_a_service_that_fails_shows_its_log_without_its_secrets(self, own, reports):
        own.environment["CLOUDLET_DEBUG"] = "1"
        printed = own.up().output
        del own.environment["CLOUDLET_DEBUG"]
        text = reports["service"] = report(own)
        # The service's log has the secret in hex before this line.
        assert "the table orders is missing" in printed
        assert SECRETS["secrets.TOKEN"].encode().hex() not in printed
        assert re.search(r"app-leak-rollout +error: (.*\n)+?.*the table orders is missing", text)

    def test_the_debug_log_has_scripts_requests_and_the_official_plugins_work(self, own, reports):
        log = logs(own)["dev.debug.log"]
        for step in (
            rf"{PHONE}  survey\.sh  [\d.]+ s  exit 0",
            rf"{PHONE}  POST /v[\d.]+/swarm/init  [\d.]+ s  HTTP 200",
            r"app-leak  create docker:index/service:Service  [\d.]+ s  ok",
            r"app-leak-rollout  RolloutProvider\.create  [\d.]+ s  \w+Error: ",
            r"program  deploy  [\d.]+ s  ok",
        ):
            assert re.search(rf"^\d{{4}}-\S+Z  \[\d+\]  {step}", log, re.MULTILINE), step
        assert "main()" not in log
        assert "POST" in reports["service"].partition("## Debug log")[2]

    def test_the_report_describes_the_computer_and_the_phone(self, reports):
        for line in (
            r"pulumi: v3\.",
            r"Stand-ins for official plugins|All plugins are official",
            r"model: \S",
            r"os: \S",
            r"kernel features: ",
            r"firewall: ",
            r"cloudlet-watchdog: runs: yes, at boot: yes",
        ):
            assert re.search(f"^({line})", reports["service"], re.MULTILINE), line

    def test_the_firewall_keeps_the_owners_rule_and_lets_containers_out(self, own):
        """The rule of Docker's package is loaded only at the next boot."""
        rules = own.on(PHONE, "nft list chain inet filter input")
        assert OWNERS_RULE in rules
        assert "7946" in rules
        mirror = own.value("engine")["registryMirror"]
        printed = own.on(PHONE, f"docker run --rm busybox:1 wget -qO- -T 5 {mirror}/v2/ 2>&1")
        assert printed.strip().endswith("{}")

    def test_up_ends_well_and_the_switch_stops_charging(self, own):
        (own.folder / "app.yml").write_text(FIXED_APP)
        own.up().ok()
        assert f"{PHONE}: charging stops at 80 %" in own.operations("status").ok().output
        assert own.on(PHONE, f"cat {SWITCH}") == "N/A\n"

    def test_the_report_names_a_phone_that_is_off(self, own, reports):
        with FAULTS.power(PHONE):
            text = reports["off"] = report(own)
        assert f"### {PHONE}\n{PHONE} does not answer at" in text
        assert "Traceback" not in "".join(reports[name] for name in ("preflight", "wifi", "off"))

    def test_after_the_boot_docker_runs_with_the_owners_settings_and_with_ours(self, own):
        assert wait_for(lambda: own.on(PHONE, "docker ps -q || true"), 120, pause=1)
        assert own.on(PHONE, "docker info --format {{.Labels}}") == "[owner=ada]\n"
        settings = json.loads(own.on(PHONE, "cat /etc/docker/daemon.json"))
        assert settings["log-opts"] == {"max-file": "2", "max-size": "5m"}

    def test_neither_logs_nor_reports_have_a_secret_a_key_or_the_wifis_name(self, own, reports):
        key = (ROOT / own.value("ssh")["privateKeyFile"]).read_text()
        token = own.on(PHONE, "docker swarm join-token -q manager").strip()
        wrong = (WRONG_PASSWORD, WRONG_WIFI_PASSWORD)
        planted = [*SECRETS.values(), *wrong, WIFI, OTHER_WIFI, token, key]
        lines = [line for value in planted for line in value.splitlines() if len(line) > 11]
        # The phone is on ut-public, which the lab's file does not name, until it joins.
        hidden = [*(form for line in lines for form in forms(line)), "Dachboden", "ut-public"]
        texts = logs(own) | reports
        assert {"dev.log", "dev.debug.log", "preflight", "wifi", "service", "off"} <= texts.keys()
        assert [(name, it) for name, text in texts.items() for it in hidden if it in text] == []

    def test_the_phone_charges_again_when_the_lab_is_gone(self, own):
        assert own.on(PHONE, f"cat {SWITCH}") == "N/A\n"
        own.destroy().ok()
        assert own.on(PHONE, f"cat {SWITCH}") == "Fast\n"
