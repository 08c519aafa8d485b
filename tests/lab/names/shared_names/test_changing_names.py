"""A lab's way from no names to names by mDNS, and on to a domain with a public name.

With -s, it prints the proxy's memory, and how long each fault interrupts HTTPS.
"""

import pytest

from tests.support.lab import public_lab, rented_server
from tests.support.lab.deployments import tasks_of
from tests.support.lab.harness import PHONES, command_lines, wait_for
from tests.support.lab.https import ADDRESS, configure, container, make_authority, reaches
from tests.support.lab.public_lab import DOMAIN, MANAGERS
from tests.support.lab.shared_lab import change_settings

pytestmark = pytest.mark.slow

STACKS = ["wiki", "notes"]
NAMES = {"wiki": "wiki_web:80", "notes": "notes_web"}
# With one network, the first hostname of a stack does not restart the proxy.
SHARED = {"proxyNetwork": "shared"}
WIKI, NOTES = "https://wiki-dev.local/", "https://notes-dev.local/"
PROXY = "$(docker ps -q -f name=cloudlet-names_proxy)"
READER = """
services:
  web:
    image: busybox:1
    init: true
    command: httpd -f
    environment: {FEED: "https://blog-dev.local/feed"}
    deploy: {placement: {constraints: [node.role == worker]}}
"""


def preview(lab, *options):
    return lab.pulumi("preview", *options)


def holders(lab, phones=MANAGERS):
    return [phone for phone in phones if ADDRESS in lab.on(phone, "ip -4 -o address show")]


def split_managers(lab):
    """Returns the manager that has the floating address, and the others."""
    (first,) = holders(lab)
    return first, tuple(phone for phone in MANAGERS if phone != first)


class TestALabChangesItsNames:
    def test_without_names_and_tunnel_an_application_has_port_80_and_nothing_stays(self, lab):
        configure(lab, ["wiki"], authority=None)
        lab.up().ok()
        listed = lab.on("phone-1", "docker service ls; docker network ls; docker config ls")
        assert "cloudlet-names" not in listed
        assert "public" not in listed
        for phone in MANAGERS:
            assert "names" not in lab.on(phone, "ls /var/lib/cloudlet").split()
        preview(lab, "--expect-no-changes").ok()

    def test_the_lab_gets_names_while_the_application_has_port_80(self, lab, own_stack):
        configure(lab, STACKS, names=NAMES, **SHARED)
        own_stack.write(READER)
        assert "creates the lab's authority" in lab.operations("preview", "--verbose").ok().output
        assert "authority: is missing" in preview(lab).output
        assert "authority: is missing" in lab.up().output
        make_authority(lab)
        lab.up().ok()
        assert lab.outputs()["pages"] == {
            "All applications": "http://dev.local",
            "notes <b>& more</b>": NOTES.rstrip("/"),
            "wiki <b>& more</b>": WIKI.rstrip("/"),
        }

    def test_stacks_that_share_a_network_reach_each_other(self, lab):
        preview(lab, "--expect-no-changes").ok()
        assert reaches(lab, "wiki_web", "notes_web", 80)

    def test_a_visitor_finds_the_names_by_mdns(self, visitor):
        for host in ("dev.local", "wiki-dev.local", "notes-dev.local"):
            assert wait_for(lambda host=host: visitor.finds(host) == ADDRESS, 30), host
        assert wait_for(lambda: WIKI in visitor.get("http://dev.local/"), 30)
        assert "wiki &lt;b&gt;&amp; more" in visitor.get(f"http://{ADDRESS}/")

    def test_a_browser_that_trusts_the_root_uses_two_applications_with_one_port(self, lab, visitor):
        assert visitor.browse(WIKI) == [{"error": "net::ERR_CERT_AUTHORITY_INVALID"}]
        visitor.trust(visitor.run("curl -s --noproxy '*' http://dev.local/root.crt"))
        assert visitor.browse(WIKI, NOTES.replace("https", "http")) == [
            {
                "url": url,
                "title": f"Welcome to {app}",
                "heard": f"{app} heard hello",
                "uploaded": True,
            }
            for app, url in (("wiki", WIKI), ("notes", NOTES))
        ]
        process = f"/proc/$(docker inspect -f '{{{{.State.Pid}}}}' {PROXY})"
        peak = int(lab.on(holders(lab)[0], f"grep VmHWM {process}/status").split()[1]) * 1024
        print(f"\nthe proxy's highest resident memory: {peak / 1e6:.0f} MB")
        assert peak <= 60e6

    def test_the_roots_key_is_on_no_phone_and_no_key_is_plain_in_the_state(self, lab, visitor):
        authority = lab.pulumi("config", "get", "cloudlet:authority").ok().output
        line = authority.partition("BEGIN PRIVATE KEY")[2].splitlines()[20]
        for phone in PHONES:
            assert lab.on(phone, f"grep -rlF -- '{line}' /var/lib/cloudlet /etc || true") == ""
        state = lab.export()
        assert line not in state
        assert "PRIVATE KEY" not in state
        assert "BEGIN" not in visitor.get("http://dev.local/../proxy.pem", "--path-as-is")
        assert "docker.sock" not in lab.on("phone-1", f"docker inspect {PROXY}")

    def test_a_preview_names_changes_by_hand_and_a_new_name(self, lab, own_stack):
        lab.on("phone-1", "rc-service cloudlet-name-wiki-dev stop")
        lab.on("phone-3", "rm /var/lib/cloudlet/names/www/index.html")
        lab.pulumi("refresh", "--yes", "--skip-preview").ok()
        configure(lab, [*STACKS, "blog"], names=NAMES | {"blog": "blog_web:80"}, **SHARED)
        own_stack.write(READER)
        plan = preview(lab).ok().output
        assert "phone-1: wiki-dev.local is not announced" in plan
        assert "phone-3: somebody changed /var/lib/cloudlet/names/www/index.html" in plan
        assert "names: blog-dev.local none → blog_web:80" in plan

    def test_up_repairs_them_and_restarts_only_a_service_that_mentions_the_name(
        self, lab, own_stack, visitor
    ):
        reader = f"{own_stack.name}_web"
        before, its = set(lab.tasks()), tasks_of(lab, reader)
        lab.up().ok()
        assert before - set(lab.tasks()) == set(its)
        hosts = lab.on("phone-4", f"docker exec {container(reader)} cat /etc/hosts")
        assert "blog-dev.local" in hosts
        assert wait_for(lambda: "<title>blog<" in visitor.get("https://blog-dev.local/"), 30)
        preview(lab, "--refresh", "--expect-no-changes").ok()

    def test_the_address_leaves_a_phone_whose_proxy_is_dead(self, lab, visitor):
        first, others = split_managers(lab)
        process = lab.on(first, f"docker inspect -f '{{{{.State.Pid}}}}' {PROXY}").strip()
        with visitor.watching(WIKI, "a proxy that hangs"):
            lab.on(first, f"kill -STOP {process}")
            assert wait_for(lambda: len(holders(lab, others)) == 1, 60)
            assert wait_for(lambda: not holders(lab, (first,)), 30)
            assert wait_for(lambda: "<form" in visitor.get(WIKI), 30)
        lab.on(first, f"kill -CONT {process}")

    def test_https_answers_again_when_the_phone_with_the_address_is_killed(self, lab, visitor):
        first, others = split_managers(lab)
        with visitor.watching(WIKI, "a killed phone"):
            lab.lab("kill", first).ok()
            assert wait_for(lambda: len(holders(lab, others)) == 1, 30)
            assert wait_for(lambda: "<form" in visitor.get(WIKI), 30)
        configure(lab, STACKS, names=NAMES, **SHARED)
        assert "It gets the names and the certificate at the next" in lab.up().ok().output
        lab.lab("start", first).ok()
        assert wait_for(lambda: "caddy" in lab.on(first, "docker ps || true"), 120)
        lab.up().ok()
        assert "blog" not in lab.on(first, "cat /var/lib/cloudlet/names/Caddyfile; ps -eo args")

    def test_each_kind_of_phone_answers_by_mdns_through_its_firewall(self, lab, visitor):
        for phone in MANAGERS:
            at = lab.value("phones")[phone]["address"]
            assert wait_for(lambda at=at: visitor.asks(at, "wiki-dev.local") == ADDRESS, 30), phone
            assert "<form" in visitor.get(WIKI, f"--resolve wiki-dev.local:443:{at}"), phone

    def test_a_domain_needs_a_new_authority(self, lab):
        change_settings(lab, domain=DOMAIN)
        assert "authority: may sign only names that end with .local" in preview(lab).output

    def test_a_name_becomes_public_through_a_tunnel_whose_key_stays_secret(self, lab):
        with command_lines(lab) as lines:
            public_lab.configure(lab)
            make_authority(lab)
            plan = preview(lab).ok().output
            assert f"*.{DOMAIN}. A {ADDRESS}" in lab.up().ok().output
        assert f"https://wiki.{DOMAIN} is PUBLIC" in plan
        assert f"notes.{DOMAIN} is PUBLIC" not in plan
        assert rented_server.has_both_tunnels()
        preview(lab, "--expect-no-changes").ok()
        swarm = "docker service inspect tunnel_ssh; docker service logs tunnel_ssh 2>&1"
        assert any("public-names:80" in line for line in lines)
        texts = [*lines, lab.export(), lab.output, lab.config.read_text(), lab.on("phone-1", swarm)]
        # The first lines are the same in every key.
        for line in public_lab.key_file(lab).read_text().splitlines()[3:-2]:
            assert [text for text in texts if line in text] == []

    def test_the_domain_has_replaced_mdns_and_the_shared_network(self, lab, visitor):
        public_lab.trust_the_lab(visitor)
        entry = f"--resolve wiki.{DOMAIN}:443:{ADDRESS}"
        assert "<title>wiki<" in visitor.get(public_lab.WIKI, entry)
        assert [phone for phone in MANAGERS if "avahi" in lab.on(phone, "ps -eo comm")] == []
        assert not reaches(lab, "wiki_web", "notes_web", 80)
        networks = lab.on("phone-1", "docker network ls --format {{.Name}}")
        assert "cloudlet-names" not in networks.split()
