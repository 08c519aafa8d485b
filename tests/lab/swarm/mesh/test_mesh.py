"""The default `routing: mesh` across two kernels. The tests build on each other."""

import subprocess
import time
from functools import partial
from itertools import groupby

import pytest

from tests.support.lab import virtual_pair, wiretap
from tests.support.lab.harness import LOOPBACK, Lab, wait_for
from tests.support.lab.https import make_authority
from tests.support.lab.shared_lab import change_settings
from tests.support.lab.virtual_pair import PHONES, on

pytestmark = pytest.mark.slow

# An emulated phone is some twenty times slower than this computer.
PATIENCE = 300
IPVS_TIMEOUT = 45
NO_KEEPALIVE = "keepalives=0 options=--tcp-keepalives-idle=7200"
SITE = """
services:
  {service}:
    image: busybox:1
    command: sh -c 'echo {service} >/tmp/index.html; exec httpd -f -h /tmp'
    ports: ["8100:80"]
    stop_grace_period: 1s
    deploy: {{placement: {{constraints: [node.labels.cloudlet.phone == phone-2]}}}}
"""


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    made = Lab(tmp_path_factory.mktemp("mesh"))
    made.seconds = 4 * PATIENCE
    made.configure(
        **virtual_pair.settings(),
        # With the default of 5 s, a cut of 10 s sometimes makes Swarm replace the tasks.
        swarm={"heartbeat": "15s"},
        domain="school.internal",
        names={"page": "app_web"},
        stacks={"app": {"file": "tests/lab/swarm/mesh/app.yml"}},
    )
    make_authority(made)
    try:
        virtual_pair.start()
        made.up().ok()
        yield made
    finally:
        virtual_pair.end()


def curl(*arguments):
    command = ["curl", "--silent", "--fail", "--noproxy", "*", "--max-time", "20", *arguments]
    return subprocess.run(command, capture_output=True, text=True, check=False).stdout.strip()


def through_nginx(path, phone="phone-1"):
    """The hostname of the task that answers; empty if none does."""
    return curl(f"http://{LOOPBACK}:{virtual_pair.port(phone, 8080)}/{path}")


def soon(condition, seconds=PATIENCE):
    """With pauses, because each question takes processor time from the phones."""
    return wait_for(lambda: condition() or time.sleep(3), seconds)


class Psql:
    """One connection from the service `client`."""

    def __init__(self, name, options):
        self.file = f"/run/psql-{name}"
        on(
            "phone-1",
            f"""mkfifo {self.file}.in; exec 4<>{self.file}.in >{self.file}.out 2>&1
            {self.sending("select pg_backend_pid()")}
            nsenter --target "$(pgrep -fx 'sleep inf')" --net --mount \
                /bin/psql --no-psqlrc -At 'user=postgres {options}' <&4 &""",
        )
        assert soon(self.lines, 60)
        self.backend = self.lines()[0]
        assert self.backend.isdigit(), self.lines()

    def sending(self, query):
        return f'echo "{query};" 1<>{self.file}.in'

    def send(self, query):
        on("phone-1", self.sending(query))

    def lines(self):
        return on("phone-1", f"cat {self.file}.out").splitlines()

    def answered(self):
        """Whether the same process of the server gave a second answer."""
        return self.lines() == [self.backend] * 2


def connect(test, **options):
    return {name: Psql(f"{test}-{name}", each) for name, each in options.items()}


def ask(sessions, after=0):
    query = f"select pg_backend_pid() from pg_sleep({after})"
    on("phone-1", "\n".join(each.sending(query) for each in sessions.values()))


def assert_answered(sessions):
    assert soon(lambda: all(each.answered() for each in sessions.values()), 120), {
        name: each.lines() for name, each in sessions.items()
    }


def all_services_run():
    listed = on("phone-1", "docker service ls --format '{{.Name}} {{.Replicas}}' | grep -v _job")
    return {line.split()[1] for line in listed.splitlines()} == {"1/1"}


def in_load_balancers(phone, command):
    return on(phone, f"for ns in /run/docker/netns/lb_*; do nsenter --net=$ns {command}; done")


@pytest.mark.promise("mesh")
def test_a_published_port_answers_on_both_phones_from_a_task_on_the_other_one(lab):
    assert soon(lambda: all(through_nginx("vip", phone) for phone in PHONES))
    # Not over the cable, which the firewall trusts.
    visit = f"busybox wget -q -O - http://{virtual_pair.address('phone-2')}:8080/vip"
    assert on("phone-1", visit).strip() == through_nginx("vip")


@pytest.mark.promise("mesh")
def test_a_name_leads_with_https_to_a_task_on_the_other_phone(lab):
    root = lab.folder / "root.crt"
    root.write_text(curl(f"http://{LOOPBACK}:{virtual_pair.port('phone-1', 80)}/root.crt"))
    visit = [
        "--cacert",
        str(root),
        "--connect-to",
        f"::{LOOPBACK}:{virtual_pair.port('phone-1', 443)}",
    ]
    web = through_nginx("vip")
    assert web
    assert soon(lambda: curl(*visit, "https://page.school.internal") == web)


def fetch_large_reply():
    """The request enters the mesh at phone-2, goes to nginx on phone-1, and back to phone-2."""
    in_web = "docker exec $(docker ps -qf name=app_web)"
    on("phone-2", f"{in_web} sh -c 'yes eavesdrop | head -c 500000 >/tmp/large'")
    assert through_nginx("vip/large", "phone-2").count("eavesdrop") == 50_000


@pytest.mark.promise("encryption")
def test_the_kernels_wireguard_hides_a_large_reply_through_the_mesh(lab):
    assert "wireguard" in on("phone-1", "ip -details link show cloudlet-wg")
    with wiretap.listening(partial(on, "phone-1"), map(virtual_pair.address, PHONES)) as heard:
        fetch_large_reply()
    assert len(heard) > 1_000_000
    assert b"eavesdrop" not in heard


@pytest.mark.promise("mesh")
def test_a_phone_without_wget_and_curl_exchanges_names(lab):
    on("phone-2", "! command -v wget && ! command -v curl")
    joined = "journalctl --unit docker --output cat | grep -c 'url=.*nid=cloudlet-names' || true"
    assert soon(lambda: int(on("phone-2", joined)))


def test_only_the_declared_port_of_the_phones_own_network_is_open(lab):
    visit = f"timeout 10 busybox wget -qO /dev/null {virtual_pair.address('phone-2')}:$port/hosts"
    probe = f"for port in 8123 8124; do if {visit}; then echo $port; fi; done"
    assert on("phone-1", probe).split() == ["8123"]


def test_the_scheduler_starts_a_missed_run_which_reaches_a_virtual_ip(lab):
    on("phone-1", "docker service update -d --container-label-add cloudlet.run=1550000000 app_job")
    page = "cat /var/lib/docker/volumes/app_fetched/_data/page 2>/dev/null || true"
    assert soon(lambda: on("phone-1", page))
    assert on("phone-1", page).strip() == through_nginx("vip")


def test_idle_connections_outlive_the_timeout_of_ipvs(lab):
    in_load_balancers("phone-1", f"ipvsadm --set {IPVS_TIMEOUT} 0 0")
    try:
        speak = connect("idle", db=f"host=db {NO_KEEPALIVE}", vip=f"host=published {NO_KEEPALIVE}")
        wait = connect("slow", db=f"host=db {NO_KEEPALIVE}", vip="host=published")
        # The limit that the docs name. It proves that IPVS did forget.
        lost = connect("lost", vip=f"host=published {NO_KEEPALIVE}")
        ask(wait | {"lost": lost["vip"]}, after=IPVS_TIMEOUT + 15)
        time.sleep(IPVS_TIMEOUT + 20)
        ask(speak)
        assert_answered(speak)
        assert_answered(wait)
        assert not lost["vip"].answered()
    finally:
        in_load_balancers("phone-1", "ipvsadm --set 900 0 0")


def test_connections_outlive_a_cut_of_ten_seconds(lab):
    speak = connect("cut", db=f"host=db {NO_KEEPALIVE}", vip=f"host=published {NO_KEEPALIVE}")
    wait = connect("cut-slow", db=f"host=db {NO_KEEPALIVE}", vip="host=published")
    services = in_load_balancers("phone-1", "ipvsadm --save -n")
    ask(wait, after=9)
    time.sleep(1)
    with virtual_pair.cut():
        time.sleep(10)
    ask(speak)
    assert_answered(speak)
    assert_answered(wait)
    # Docker did lose the phone, and made IPVS's services anew.
    assert in_load_balancers("phone-1", "ipvsadm --save -n") != services


@pytest.fixture(scope="module")
def replaced(lab):
    """After a cut that made Swarm replace the tasks of phone-2: who answered before, and a
    connection from before."""
    before = {path: through_nginx(path) for path in ("vip", "dnsrr", "resolver")}
    assert all(before.values()), before
    old = Psql("old", f"host=db {NO_KEEPALIVE}")
    state = "docker node inspect --format '{{.Status.State}}' phone-2"
    with virtual_pair.cut():
        time.sleep(30)
        assert soon(lambda: on("phone-1", state).strip() == "down")
    return before, old


def test_after_a_long_cut_the_new_task_waits_for_the_old_one(replaced):
    def writers():
        log = on("phone-2", "cat /var/lib/docker/volumes/app_log/_data/log")
        return [name for name, _ in groupby(log.split())]

    assert soon(lambda: len(writers()) > 1)
    time.sleep(5)
    assert len(writers()) == len({*writers()})


def test_nginx_reaches_a_replaced_task_unless_it_has_no_virtual_ip_and_no_resolver(replaced):
    before, _ = replaced
    for path in ("vip", "resolver"):
        assert soon(lambda path=path: through_nginx(path) not in ("", before[path])), path
    assert through_nginx("dnsrr") != through_nginx("resolver")


def test_a_client_of_a_replaced_database_gets_an_error_and_connects_again(replaced):
    _, old = replaced
    assert soon(all_services_run)
    old.send("select 1")
    assert soon(lambda: "connection" in "".join(old.lines()), 150), old.lines()
    Psql("new", "host=db")


def test_after_a_restart_of_the_firewall_the_phone_opens_its_ports_again(lab):
    on("phone-2", "systemctl restart nftables && ! iptables -w -t nat -n -L DOCKER")
    assert soon(lambda: through_nginx("vip", "phone-2"))
    assert soon(all_services_run)


def test_after_a_reboot_a_member_has_ip_vs_before_docker_and_the_mesh_answers(lab):
    lab.operations("drill-reboot", "--yes", "phone-2", "--seconds", str(2 * PATIENCE)).ok()
    loaded = on("phone-2", "dmesg | grep 'ipvs loaded' | tr -d '[]'").split()[0]
    started = on("phone-2", "systemctl show docker --value -p InactiveExitTimestampMonotonic")
    assert float(loaded) < int(started) / 1e6
    assert soon(lambda: all(through_nginx("vip", phone) for phone in PHONES))
    assert soon(all_services_run)
    fetch_large_reply()
    lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()


def test_a_renamed_service_gets_its_port_of_the_mesh_in_one_up(lab):
    stacks = lab.value("stacks")
    file = lab.folder / "site.yml"

    def deploy(service):
        file.write_text(SITE.format(service=service))
        lab.up().ok()
        for phone in PHONES:
            visit = f"busybox wget -q -O - http://{virtual_pair.address(phone)}:8100 || true"
            assert soon(lambda visit=visit: on("phone-1", visit).strip() == service, 60), phone

    change_settings(lab, stacks=stacks | {"site": {"file": str(file)}})
    try:
        deploy("old")
        deploy("new")
        ports = "{{range .Endpoint.Ports}}{{.PublishMode}} {{.PublishedPort}}{{end}}"
        listed = "$(docker service ls --quiet --filter name=site_)"
        held = on(
            "phone-1", f"docker service inspect --format '{{{{.Spec.Name}}}} {ports}' {listed}"
        )
        assert held.split() == ["site_new", "ingress", "8100"]
        lab.pulumi("up", "--yes", "--skip-preview", "--expect-no-changes").ok()
    finally:
        change_settings(lab, stacks=stacks)
    lab.up().ok()


@pytest.mark.promise("mesh")
def test_a_server_on_the_other_phone_that_dies_before_it_listens_is_rolled_back(lab):
    """The last test, because it leaves the state of a failed `up`."""
    stacks = lab.value("stacks")
    crash = {"FIRST": "sleep 20; echo no settings; exit 3"}
    change_settings(lab, stacks={"app": stacks["app"] | {"variables": crash}})
    failed = lab.up()
    change_settings(lab, stacks=stacks)
    assert failed.status != 0, failed.output
    for words in ("non-zero exit (3)", "  no settings\n", "the old version runs again"):
        assert words in failed.output, failed.output
    assert "warning: app_web" not in lab.output
    assert soon(lambda: all(through_nginx("vip", phone) for phone in PHONES))
