"""A login closes the published ports of its whole stack."""

import pulumi
import pytest

from components.handover.claims import Claims
from components.services.specs.fingerprints import spec_digest
from tests.unit.names.test_lab_names import preview, read  # noqa: F401  (a fixture)
from tests.unit.names.test_login import GATE, LOGIN, labels

WEB = 'ports: ["8081:80", "8443:8443", "443:443/udp"]'
OTHERS = """
  api: {image: api, ports: ["3001:3000", "9000-9002:9000-9002/udp"]}
  cache: {image: cache, ports: [6379]}
  dns: {image: dns, ports: ["5300:53/udp"]}
  home: {image: home, network_mode: host, ports: [8123]}
"""
EVERY = {8081, 8443, 443, 3001, 9000, 9001, 9002, 6379, 5300, 8123}


def published(lab, stack="wiki"):
    return {
        port.published or port.target
        for service in lab.stacks[stack].services.values()
        for port in service.host_ports or service.ports
    }


def wiki(root, routing="mesh", **options):
    return read(root, WEB, OTHERS, names={"wiki": LOGIN | options}, routing=routing)


@pytest.mark.parametrize("routing", ["mesh", "host"])
@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ({}, {5300}),
        ({"keepPort": []}, {5300}),
        ({"keepPort": True}, {5300, 8081}),
        ({"keepPort": [8081]}, {5300, 8081}),
        ({"keepPort": [3001, 6379, 8123]}, {5300, 3001, 6379, 8123}),
        ({"keepPort": ["9001-9002", 443]}, {5300, 9001, 9002, 443}),
        ({"login": False}, EVERY - {8081}),
        ({"login": False, "keepPort": [8081]}, EVERY),
    ],
)
def test_only_dns_and_the_kept_ports_stay_open_beside_a_login(tmp_path, routing, options, expected):
    lab = wiki(tmp_path, routing, **options)
    assert published(lab) == expected
    assert published(lab, "notes") == {8080}


def test_the_plan_names_each_closed_port_and_its_advice_opens_it(tmp_path):
    notes = [note for note in wiki(tmp_path).stacks["wiki"].notes if "the login of" in note]
    assert [note.partition(" closes ")[2].partition(". ")[0] for note in sorted(notes)] == [
        "3001/tcp, 9000-9002/udp of api",
        "6379/tcp of cache",
        "8123/tcp of home",
        "8443/tcp, 443/udp of web",
    ]
    advised = [note.rpartition("keepPort: [")[2].rstrip("]") for note in notes]
    assert published(wiki(tmp_path, keepPort=advised)) == {5300, 3001, 6379, 8123, 8443}


def test_a_service_whose_ports_are_all_kept_does_not_restart(tmp_path):
    def digests(**options):
        services = wiki(tmp_path, **options).stacks["wiki"].services
        return {key: spec_digest(service, []) for key, service in services.items()}

    assert digests(keepPort=sorted(EVERY - {8081})) == digests(login=False)


def test_a_containers_port_in_the_list_gets_its_published_number(tmp_path):
    with pytest.raises(pulumi.RunError, match="3000 is a container's port; write 3001, under"):
        wiki(tmp_path, keepPort=[3000])


def test_a_path_closes_the_ports_of_the_stack_that_it_leads_into(tmp_path):
    more = '  api: {image: api, ports: ["3001:3000"]}'
    names = {"notes": {"service": "notes_web", "paths": {"/a": "wiki_web:80"}, "login": True}}
    assert published(read(tmp_path, WEB, more, names=names)) == set()
    names["notes"]["keepPort"] = [3001]
    assert published(read(tmp_path, WEB, more, names=names)) == {3001}


@pytest.mark.parametrize(("kept", "expected"), [(True, {3001}), ([8443], {8443}), (False, set())])
def test_a_hostname_without_a_login_keeps_only_what_it_asks_for(tmp_path, kept, expected):
    names = {"wiki": LOGIN, "api": {"service": "wiki_api:3000", "keepPort": kept}}
    assert published(read(tmp_path, WEB, OTHERS, names=names)) == {5300, *expected}


def test_a_closed_port_of_the_phones_own_network_is_still_in_use(tmp_path):
    spec = wiki(tmp_path).stacks["wiki"]
    assert Claims.of_service(spec.services["home"], spec).ports == {"8123/tcp"}


def test_a_page_that_expects_a_proxys_protection_is_refused_only_while_it_is_open(tmp_path):
    more = f'  admin: {{image: admin, ports: ["81:80"], {labels(GATE)}}}'
    assert published(read(tmp_path, "", more, names={"wiki": LOGIN})) == set()
    with pytest.raises(pulumi.RunError, match="would be published without that protection"):
        read(tmp_path, "", more, names={"wiki": LOGIN | {"keepPort": [81]}})


@pytest.mark.parametrize(
    ("kept", "words"),
    [
        (2222, "must be true, false or a list"),
        ("all", "must be true, false or a list"),
        (["2222:22"], "is not a port"),
        (["2222/tcp"], "is not a port"),
        ([True], "is not a port"),
        ([0], "is not a port"),
        ([65536], "is not a port"),
        (["9-8"], "is not a port"),
        ([22], "22 is a container's port; write 2222,"),
        ([23], "wiki has no published port 23 to keep"),
        ([443], "wiki has no published port 443 to keep"),
        ([8080], "wiki has no published port 8080 to keep"),
    ],
)
def test_a_port_that_cannot_be_kept_is_refused_in_one_line(tmp_path, kept, words):
    with pytest.raises(pulumi.RunError) as raised:
        read(tmp_path, names={"wiki": LOGIN | {"keepPort": kept}})
    (line,) = [line for line in str(raised.value).splitlines() if "names.wiki" in line]
    assert "names.wiki.keepPort: " in line
    assert words in line
