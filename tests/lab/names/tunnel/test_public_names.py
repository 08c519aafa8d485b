"""A public name, from outside, through a server that is set up as the manual says. With -s, it
prints the figures."""

import json
import re
import subprocess
import time
from datetime import UTC, datetime
from pathlib import Path

import pytest
import yaml

from cloudlet.simulator import registry
from cloudlet.simulator.engine import LocalDaemon
from cloudlet.simulator.images import build
from cloudlet.simulator.images.catalogue import DebianImage
from components.names import certificates
from tests.lab.support.harness import NAME, PHONES, ROOT, command_lines, wait_for
from tests.lab.support.https import (
    ADDRESS,
    NAMES,
    Visitor,
    container,
    make_authority,
    phones_of,
    reaches,
)

pytestmark = pytest.mark.slow

HERE = Path(__file__).parent
TUNNEL = ROOT / "stacks" / "tunnel_ssh.yml"
IMAGE = yaml.safe_load(TUNNEL.read_text())["services"]["ssh"]["image"]
CLIENT = DebianImage(reference=IMAGE, folder=HERE / "client")
RENTED = DebianImage(reference="docker.io/library/rented-server:1", folder=HERE / "server")
VISITOR, SERVER = (ADDRESS.removesuffix("200") + end for end in ("201", "202"))
MANAGERS = PHONES[:3]
WIKI = "https://wiki.example.org/"
PRIVATE = ("notes.example.org", "lab.example.org", "other.example.org")
# On the worker, so that they outlive every manager.
APP = """
services:
  web: &web
    image: named-app:1
    environment: {TITLE: "${TITLE}"}
    stop_grace_period: 1s
    deploy: {placement: {constraints: [node.role == worker]}}
"""
API = """
  api:
    <<: *web
    environment: {TITLE: api}
    configs: [{source: tls, target: /tls.pem}]
configs: {tls: {file: tls.pem}}
"""
PUBLISHED = 8088
FILES = f"""
  files:
    <<: *web
    ports: ["{PUBLISHED}:80"]
    deploy: {{}}
"""
ON_MANAGERS = "services: {ssh: {deploy: {placement: {constraints: [node.role == manager]}}}}"


class Server:
    container = f"cloudlet-{NAME}-server"

    def start(self, public_key):
        docker = LocalDaemon(log=print).ensure()
        tags = build(print, docker, [CLIENT]) | build(print, docker, [RENTED], public=False)
        registry.put(docker, NAMES, {IMAGE: tags[IMAGE]}, print)
        self.stop()
        place = [f"--network={NAMES.network}", f"--ip={SERVER}", f"--name={self.container}"]
        docker.run("run", "--detach", "--init", *place, tags[RENTED.reference])
        self.run("cat >tunnel_key.pub", public_key)
        page = (ROOT / "docs" / "guides" / "public-access.md").read_text()
        (recipe,) = re.findall(r"```sh\n(apt-get .*?)```", page, re.DOTALL)
        without_systemd = "apt-get() { :; }; systemctl() { kill -HUP $(cat /run/sshd.pid); }\n"
        assert wait_for(lambda: ":22 " in self.run("ss -ltn"), 30)
        self.host_key = self.run(without_systemd + recipe).strip()
        # No public authority answers here. And this server passes every host on, so that only the
        # lab can refuse the private ones.
        self.run(
            "sed -i -e '1i {\\nlocal_certs\\nskip_install_trust\\n}' "
            "-e 's/^wiki.example.org/&, *.example.org/' /etc/caddy/Caddyfile\n"
            "caddy start --config /etc/caddy/Caddyfile >/caddy.log 2>&1"
        )
        self.root = self.run("cat ~/.local/share/caddy/pki/authorities/local/root.crt")

    def stop(self):
        subprocess.run(["docker", "rm", "-f", self.container], capture_output=True, check=False)

    def run(self, command, given=""):
        words = ["docker", "exec", "-i", self.container, "bash", "-ec", command]
        return subprocess.run(
            words, input=given, stdout=subprocess.PIPE, text=True, timeout=60, check=True
        ).stdout

    def log(self):
        done = subprocess.run(["docker", "logs", self.container], capture_output=True, check=True)
        return done.stderr.decode()

    def ask(self, options, port=8081):
        """As root on the server can ask: the answer, and its status."""
        return self.run(
            f"curl -s -m 3 --noproxy '*' -w '%{{http_code}}' {options} 127.0.0.1:{port} || true"
        )

    def has_both_tunnels(self):
        as_caddy = "-H 'Host: wiki.example.org' -H 'X-Forwarded-For: 192.0.2.1'"
        return all("<form" in self.ask(as_caddy, port) for port in (8081, 8082))


def configure(lab, *, public, host_key=""):
    before = yaml.safe_load(lab.config.read_text())["config"]
    stacks = {}
    for name, text in (("wiki", APP + API), ("notes", APP + FILES)):
        (lab.folder / f"{name}.yml").write_text(text)
        stacks[name] = {"file": str(lab.folder / f"{name}.yml"), "variables": {"TITLE": name}}
    if host_key:
        (lab.folder / "managers.yml").write_text(ON_MANAGERS)
        stacks["tunnel"] = {
            "files": [str(TUNNEL), str(lab.folder / "managers.yml")],
            "variables": {"TUNNEL_SERVER": SERVER, "TUNNEL_HOST_KEY": host_key},
        }
    wiki = {"service": "wiki_web:80", "paths": {"/api": "https://wiki_api:80"}, "public": public}
    lab.configure(
        stacks=stacks,
        names={"wiki": wiki, "notes": "notes_web:80"},
        domain="example.org",
        **{key: before.get(f"cloudlet:{key}") for key in ("authority", "stackSecrets")},
    )


@pytest.fixture(scope="module")
def key(lab):
    file = lab.folder / "tunnel_key"
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", file], check=True)
    return file


@pytest.fixture(scope="module")
def server(lab, key):
    now = datetime.now(UTC)
    own = certificates.issue(certificates.new_authority("api", "test", now), ["api.test"], now)
    (lab.folder / "tls.pem").write_text(own.chain + own.key)
    configure(lab, public=False)
    lab.lab_up()
    made = Server()
    try:
        made.start(key.with_suffix(".pub").read_text())
        yield made
    finally:
        made.stop()


@pytest.fixture(scope="module")
def visitor(server):
    made = Visitor()
    made.arrive()
    made.run(f"echo {SERVER} wiki.example.org {' '.join(PRIVATE)} >>/etc/hosts")
    made.trust(server.root)
    yield made
    made.leave()


def seen(visitor, path, options=""):
    """The request as the application gets it."""
    pairs = json.loads(visitor.get(WIKI + path, options))
    assert len({name for name, _ in pairs}) == len(pairs)
    return {name.lower(): value for name, value in pairs}


def seconds_until_it_answers(visitor, since):
    """Until the first of 20 answers in a row, because only one of the two tunnels may be dead."""
    first, answers = time.monotonic(), 0
    while answers < 20:
        assert time.monotonic() - since < 180
        if "<form" in visitor.get(WIKI, "--max-time 2"):
            answers += 1
        else:
            time.sleep(0.5)
            first, answers = time.monotonic(), 0
    return first - since


def test_an_older_lab_keeps_its_shared_network_and_gets_one_warning(lab, visitor):
    make_authority(lab)
    assert lab.pulumi("preview").ok().output.count("proxyNetwork: all services") == 1
    lab.up().ok()
    assert reaches(lab, "wiki_web", "notes_web", 80)


def test_a_public_name_answers_through_the_tunnel_whose_key_stays_secret(lab, server, visitor, key):
    configure(lab, public=True, host_key=server.host_key)
    with command_lines(lab) as lines, key.open() as given:
        command = lab.command("secret", "set", "tunnel.TUNNEL_KEY")
        subprocess.run(command, stdin=given, cwd=ROOT, env=lab.environment, check=True)
        plan = lab.pulumi("preview").ok().output
        lab.up().ok()
    assert "https://wiki.example.org is PUBLIC" in plan
    assert "notes.example.org is PUBLIC" not in plan
    assert "proxyNetwork" not in plan
    assert server.has_both_tunnels()
    assert "<title>wiki<" in visitor.get(WIKI, "--max-time 15")
    lab.pulumi("preview", "--expect-no-changes").ok()
    swarm = lab.on(
        "phone-1", "docker service inspect tunnel_ssh; docker service logs tunnel_ssh 2>&1"
    )
    assert any("public-names:80" in line for line in lines)
    texts = [*lines, lab.export(), lab.output, lab.config.read_text(), swarm]
    # The first lines are the same in every key.
    for line in key.read_text().splitlines()[3:-2]:
        assert [text for text in texts if line in text] == []


def test_a_browser_outside_uses_a_websocket_and_uploads_100_mb(visitor):
    assert visitor.browse(WIKI) == [
        {"url": WIKI, "title": "Welcome to wiki", "heard": "wiki heard hello", "uploaded": True}
    ]


def test_a_path_leads_to_a_second_service_that_speaks_only_https(visitor):
    for way in ("", f"--insecure --resolve wiki.example.org:443:{NAMES.phone(1).address}"):
        request = seen(visitor, "api/headers", way)
        assert (request["title"], request["path"]) == ("api", "/api/headers")
        assert (request["host"], request["x-forwarded-for"]) == ("wiki.example.org", VISITOR)
        assert seen(visitor, "apiary/headers", way)["title"] == "wiki"


def test_the_application_gets_the_true_address_whatever_the_visitor_writes(lab, server, visitor):
    names = ("X-Forwarded-For", "X_Forwarded_For", "X-Real-IP", "Forwarded", "CF-Connecting-IP")
    names += ("True-Client-IP", "X-Client-IP", "X-Forwarded-Host", "X-Forwarded-Proto")
    request = seen(visitor, "headers", " ".join(f"-H '{name}: 192.0.2.66'" for name in names))
    assert "192.0.2.66" not in str(request)
    assert request["x-forwarded-for"] == request["x-real-ip"] == VISITOR
    assert request["x-forwarded-proto"] == "https"
    # Cloudflare keeps the visitor's entries, and adds the true one.
    as_cloudflare = "-H 'Host: wiki.example.org' -H 'X-Forwarded-For: 192.0.2.66,2001:db8::1'"
    answer = server.ask(f"{as_cloudflare} --request-target /headers")
    assert '["X-Forwarded-For", "2001:db8::1"]' in answer
    assert "192.0.2.66" not in answer
    assert server.ask("-H 'Host: wiki.example.org'").endswith("400")
    from_wiki = (
        "import http.client; c = http.client.HTTPConnection('cloudlet-public_proxy', timeout=5); "
        "headers = {'Host': 'wiki.example.org', 'X-Forwarded-For': '192.0.2.66'}; "
        "c.request('GET', '/', headers=headers); "
        "print(c.getresponse().status)"
    )
    assert (
        lab.on("phone-4", f'docker exec {container("wiki_web")} python3 -c "{from_wiki}"')
        == "403\n"
    )


def test_no_private_name_and_no_front_page_answers_outside(server, visitor):
    status = "-w '%{http_code}'"
    for host in PRIVATE:
        assert visitor.get(f"https://{host}/", status) == "404"
        assert visitor.get(WIKI, f"{status} -H 'Host: {host}'") == "404"
        assert visitor.get(WIKI, f"{status} --http1.1 --request-target https://{host}/") == "404"
        assert "<title>wiki<" in visitor.get(f"https://{host}/", "-H 'Host: wiki.example.org'")
        for header in ("X-Forwarded-Host: ", "Forwarded: host=", "X-Original-URL: https://"):
            assert "<title>wiki<" in visitor.get(WIKI, f"-H '{header}{host}'")
    for host in (*PRIVATE, "notes_web", "localhost", ADDRESS, "wiki.example.org.notes.example.org"):
        assert server.ask(f"-H 'Host: {host}' -H 'X-Forwarded-For: 127.0.0.1'") == "404"


def test_a_container_of_one_named_stack_cannot_connect_to_a_port_of_another(lab):
    assert reaches(lab, "wiki_web", "wiki_api", 80)
    assert not reaches(lab, "wiki_web", "notes_web", 80)
    assert not reaches(lab, "notes_web", "wiki_web", 80)
    assert "cloudlet-names" not in lab.on("phone-1", "docker network ls --format {{.Name}}").split()


def test_in_the_swarms_networks_the_tunnel_reaches_only_the_proxy_for_public_names(lab):
    assert reaches(lab, "tunnel_ssh", "cloudlet-public_proxy", 80)
    closed = [("cloudlet-public_proxy", 443), ("cloudlet-public_proxy", 2019)]
    closed += [("cloudlet-names_proxy", port) for port in (80, 443, 2019)]
    for service, port in (*closed, ("wiki_web", 80), ("notes_web", 80)):
        assert not reaches(lab, "tunnel_ssh", service, port), (service, port)
    for proxy in ("cloudlet-names_proxy", "cloudlet-public_proxy"):
        forwards = f"docker exec {container(proxy)} cat /proc/sys/net/ipv4/ip_forward"
        assert lab.on("phone-1", forwards) == "0\n"


def answering(lab, phone, service):
    """The published ports that accept a connection from the phone's container of this service. It
    tries each phone's address, and each other address of its own phone."""
    own = lab.on(phone, "ip -o -4 address show scope global")
    addresses = {it["address"] for it in lab.value("phones").values()}
    addresses |= {*re.findall(r"inet ([\d.]+)", own)}
    tries = " ".join(
        f"busybox nc -w 3 {address} {port} </dev/null >/dev/null 2>&1 && echo {address}:{port} &"
        for address in addresses
        for port in (80, 443, PUBLISHED)
    )
    script = f"for task in $(docker ps -q -f name={service}); do "
    process = "$(docker inspect -f {{.State.Pid}} $task)"
    script += f"nsenter -t {process} -n -S 65534 sh -c '{tries} wait'; echo tried; done"
    return set(lab.on(phone, script).split())


def test_no_private_name_and_no_published_port_answers_in_the_tunnels_container(lab, server):
    managers = [NAMES.phone_named(phone).address for phone in MANAGERS]
    published = {f"{managers[0]}:{PUBLISHED}", *(f"{it}:443" for it in managers)}
    assert answering(lab, "phone-4", "wiki_web") >= published
    tunnels = phones_of(lab, "tunnel_ssh")
    assert [answering(lab, phone, "tunnel_ssh") for phone in tunnels] == [{"tried"}] * 2

    # A new task, which no `up` has seen.
    phone, task = tunnels[0], "docker ps -q -f name=tunnel_ssh"
    old = {lab.on(it, task) for it in tunnels}
    lab.on(phone, f"docker kill $({task})")

    def with_new_task():
        return [it for it in MANAGERS if lab.on(it, task) not in {"", *old}]

    assert wait_for(with_new_task, 60)
    assert wait_for(server.has_both_tunnels, 60)
    # The rules follow the start by a moment.
    assert wait_for(lambda: answering(lab, with_new_task()[0], "tunnel_ssh") == {"tried"}, 10)


def test_the_tunnels_key_gets_no_shell_and_no_other_port_on_the_server(lab):
    phone = phones_of(lab, "tunnel_ssh")[0]
    ssh = (
        f"docker exec {container('tunnel_ssh')} timeout 20 ssh -i /dev/shm/key -l tunnel -o "
        "HostKeyAlias=server -o UserKnownHostsFile=/dev/shm/known_hosts -o ExitOnForwardFailure=yes"
    )
    for words, refusal in (
        (f"{SERVER} id", "account is currently not available"),
        (f"-W 127.0.0.1:8081 {SERVER}", "administratively prohibited"),
        (f"-N -R 127.0.0.1:8083:public-names:80 {SERVER}", "remote port forwarding failed"),
    ):
        assert refusal in lab.on(phone, f"{ssh} {words} 2>&1 || true")


def test_the_name_answers_again_after_the_wifi_was_gone(lab, server, visitor):
    for phone in PHONES:
        lab.lab("wifi", phone, "off").ok()
    time.sleep(30)
    assert "<form" not in visitor.get(WIKI)
    for phone in PHONES:
        lab.lab("wifi", phone, "on").ok()
    seconds = seconds_until_it_answers(visitor, time.monotonic())
    print(f"\nafter the wifi came back: {seconds:.0f} s")
    assert seconds < 60
    assert wait_for(server.has_both_tunnels, 60)


def test_the_name_answers_within_a_minute_after_the_tunnels_phone_is_killed(lab, server, visitor):
    """The phone also has a proxy, and is the leader if that has a tunnel."""
    is_leader = "docker node inspect self -f {{.ManagerStatus.Leader}}"
    tunnels = phones_of(lab, "tunnel_ssh")
    assert len(tunnels) == 2
    victim = max(tunnels, key=lambda phone: "true" in lab.on(phone, is_leader))
    assert wait_for(server.has_both_tunnels, 30)
    stale_ports = server.log().count("Timeout, client not responding")
    # A killed container would close its connections, which a phone without power cannot.
    killed = time.monotonic()
    lab.on(victim, "ip link set wlan0 down")
    lab.lab("kill", victim).ok()
    seconds = seconds_until_it_answers(visitor, killed)
    print(f"\nafter the tunnel's phone was killed: {seconds:.0f} s")
    assert seconds < 60
    assert wait_for(server.has_both_tunnels, 90)
    assert server.log().count("Timeout, client not responding") > stale_ports
    lab.lab("start", victim).ok()
    assert wait_for(lambda: "public_proxy" in lab.on(victim, "docker ps || true"), 120)


def test_a_name_that_is_private_again_does_not_answer_outside(lab, server, visitor):
    configure(lab, public=False, host_key=server.host_key)
    lab.up().ok()
    assert visitor.get(WIKI, "-w '%{http_code}'") == "404"


def test_up_fails_if_the_server_has_a_different_host_key(lab, key):
    other = " ".join(key.with_suffix(".pub").read_text().split()[:2])
    configure(lab, public=False, host_key=other)
    failed = lab.up()
    assert failed.status != 0
    assert "Host key verification failed" in failed.output


def test_without_the_tunnel_nothing_public_stays(lab):
    configure(lab, public=False)
    lab.up().ok()
    assert "public" not in lab.on(
        "phone-1", "docker service ls; docker network ls; docker config ls"
    )
