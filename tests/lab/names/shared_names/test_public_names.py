"""A public name, from outside, through a server that is set up as the manual says."""

import json
import re

import pytest

from tests.support.lab import rented_server
from tests.support.lab.harness import wait_for
from tests.support.lab.https import ADDRESS, NAMES, container, phones_of, reaches
from tests.support.lab.public_lab import MANAGERS, PRIVATE, PUBLISHED, WIKI, go_outside
from tests.support.lab.rented_server import SERVER

pytestmark = pytest.mark.slow

VISITOR = ADDRESS.removesuffix("200") + "201"


@pytest.fixture(scope="class", autouse=True)
def outside(visitor):
    go_outside(visitor)


def seen(visitor, path, options=""):
    """The request as the application gets it."""
    pairs = json.loads(visitor.get(WIKI + path, options))
    assert len({name for name, _ in pairs}) == len(pairs)
    return {name.lower(): value for name, value in pairs}


def answering(lab, phone, service):
    """The published ports that accept a connection from the phone's container of this service. It
    tries each phone's address, and each other address of its own phone."""
    own = lab.on(phone, "ip -o -4 address show | grep -v ' lo '")
    addresses = {it["address"] for it in lab.value("phones").values()} | {ADDRESS}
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


@pytest.mark.promise("public-access")
class TestFromTheInternet:
    def test_a_public_name_answers_through_both_tunnels(self, visitor):
        assert rented_server.has_both_tunnels()
        assert "<title>wiki<" in visitor.get(WIKI, "--max-time 15")

    def test_a_browser_outside_uses_a_websocket_and_uploads_100_mb(self, visitor):
        assert visitor.browse(WIKI) == [
            {"url": WIKI, "title": "Welcome to wiki", "heard": "wiki heard hello", "uploaded": True}
        ]

    def test_a_path_leads_to_a_second_service_that_speaks_only_https(self, visitor):
        for way in ("", f"--insecure --resolve wiki.example.org:443:{NAMES.phone(1).address}"):
            request = seen(visitor, "api/headers", way)
            assert (request["title"], request["path"]) == ("api", "/api/headers")
            assert (request["host"], request["x-forwarded-for"]) == ("wiki.example.org", VISITOR)
            assert seen(visitor, "apiary/headers", way)["title"] == "wiki"

    def test_the_application_gets_the_true_address_whatever_the_visitor_writes(self, lab, visitor):
        names = ("X-Forwarded-For", "X_Forwarded_For", "X-Real-IP", "Forwarded", "CF-Connecting-IP")
        names += ("True-Client-IP", "X-Client-IP", "X-Forwarded-Host", "X-Forwarded-Proto")
        request = seen(visitor, "headers", " ".join(f"-H '{name}: 192.0.2.66'" for name in names))
        assert "192.0.2.66" not in str(request)
        assert request["x-forwarded-for"] == request["x-real-ip"] == VISITOR
        assert request["x-forwarded-proto"] == "https"
        # Cloudflare keeps the visitor's entries, and adds the true one.
        as_cloudflare = "-H 'Host: wiki.example.org' -H 'X-Forwarded-For: 192.0.2.66,2001:db8::1'"
        answer = rented_server.ask(f"{as_cloudflare} --request-target /headers")
        assert '["X-Forwarded-For", "2001:db8::1"]' in answer
        assert "192.0.2.66" not in answer
        assert rented_server.ask("-H 'Host: wiki.example.org'").endswith("400")
        from_wiki = (
            "import http.client; "
            "c = http.client.HTTPConnection('cloudlet-public_proxy', timeout=5); "
            "headers = {'Host': 'wiki.example.org', 'X-Forwarded-For': '192.0.2.66'}; "
            "c.request('GET', '/', headers=headers); "
            "print(c.getresponse().status)"
        )
        assert (
            lab.on("phone-4", f'docker exec {container("wiki_web")} python3 -c "{from_wiki}"')
            == "403\n"
        )

    def test_no_private_name_and_no_front_page_answers_outside(self, visitor):
        status = "-w '%{http_code}'"
        for host in PRIVATE:
            assert visitor.get(f"https://{host}/", status) == "404"
            assert visitor.get(WIKI, f"{status} -H 'Host: {host}'") == "404"
            assert (
                visitor.get(WIKI, f"{status} --http1.1 --request-target https://{host}/") == "404"
            )
            assert "<title>wiki<" in visitor.get(f"https://{host}/", "-H 'Host: wiki.example.org'")
            for header in ("X-Forwarded-Host: ", "Forwarded: host=", "X-Original-URL: https://"):
                assert "<title>wiki<" in visitor.get(WIKI, f"-H '{header}{host}'")
        for host in (
            *PRIVATE,
            "notes_web",
            "localhost",
            ADDRESS,
            "wiki.example.org.notes.example.org",
        ):
            assert rented_server.ask(f"-H 'Host: {host}' -H 'X-Forwarded-For: 127.0.0.1'") == "404"

    def test_a_container_of_one_named_stack_cannot_connect_to_a_port_of_another(self, lab):
        assert reaches(lab, "wiki_web", "wiki_api", 80)
        assert not reaches(lab, "wiki_web", "notes_web", 80)
        assert not reaches(lab, "notes_web", "wiki_web", 80)
        assert (
            "cloudlet-names"
            not in lab.on("phone-1", "docker network ls --format {{.Name}}").split()
        )

    def test_in_the_swarms_networks_the_tunnel_reaches_only_the_proxy_for_public_names(self, lab):
        assert reaches(lab, "tunnel_ssh", "cloudlet-public_proxy", 80)
        closed = [("cloudlet-public_proxy", 443), ("cloudlet-public_proxy", 2019)]
        closed += [("cloudlet-names_proxy", port) for port in (80, 443, 2019)]
        for service, port in (*closed, ("wiki_web", 80), ("notes_web", 80)):
            assert not reaches(lab, "tunnel_ssh", service, port), (service, port)
        for proxy in ("cloudlet-names_proxy", "cloudlet-public_proxy"):
            forwards = f"docker exec {container(proxy)} cat /proc/sys/net/ipv4/ip_forward"
            assert lab.on("phone-1", forwards) == "0\n"

    def test_no_private_name_and_no_published_port_answers_in_the_tunnels_container(self, lab):
        managers = [NAMES.phone_named(phone).address for phone in MANAGERS]
        published = {f"{managers[0]}:{PUBLISHED}", *(f"{it}:443" for it in managers)}
        assert answering(lab, "phone-4", "wiki_web") >= published
        tunnels = phones_of(lab, "tunnel_ssh")
        assert [answering(lab, phone, "tunnel_ssh") for phone in tunnels] == [{"tried"}] * 2

    def test_the_tunnels_key_gets_no_shell_and_no_other_port_on_the_server(self, lab):
        phone = phones_of(lab, "tunnel_ssh")[0]
        ssh = (
            f"docker exec {container('tunnel_ssh')} timeout 20 ssh -i /dev/shm/key -l tunnel -o "
            "HostKeyAlias=server -o UserKnownHostsFile=/dev/shm/known_hosts "
            "-o ExitOnForwardFailure=yes"
        )
        for words, refusal in (
            (f"{SERVER} id", "account is currently not available"),
            (f"-W 127.0.0.1:8081 {SERVER}", "administratively prohibited"),
            (f"-N -R 127.0.0.1:8083:public-names:80 {SERVER}", "remote port forwarding failed"),
        ):
            assert refusal in lab.on(phone, f"{ssh} {words} 2>&1 || true")


def test_no_published_port_answers_in_a_tunnels_task_that_no_up_has_seen(lab):
    tunnels = phones_of(lab, "tunnel_ssh")
    phone, task = tunnels[0], "docker ps -q -f name=tunnel_ssh"
    old = {lab.on(it, task) for it in tunnels}
    lab.on(phone, f"docker kill $({task})")

    def with_new_task():
        return [it for it in MANAGERS if lab.on(it, task) not in {"", *old}]

    assert wait_for(with_new_task, 60)
    assert wait_for(rented_server.has_both_tunnels, 60)
    # The rules follow the start by a moment.
    assert wait_for(lambda: answering(lab, with_new_task()[0], "tunnel_ssh") == {"tried"}, 10)
