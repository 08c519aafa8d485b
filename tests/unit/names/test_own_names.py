"""Containers find their stack's names and the lab's root."""

from dataclasses import replace

from components.names import certificates
from components.services.readiness.ports import server_ports
from components.services.specs.docker_spec import ServiceReferences, service_spec
from components.services.specs.drift import changed_keys
from components.services.specs.fingerprints import spec_digest, spec_parts
from components.stacks.rollouts.rollout import RolloutProvider
from tests.unit.names.test_lab_names import NOW, preview, read  # noqa: F401  (a fixture)

CRON = "  cron: {image: web}\n"


def sent(service):
    networks = {each.network: "id" for each in service.attachments}
    around = ServiceReferences(stack="wiki", networks=networks, secrets={}, configs={}, conceal=str)
    return service_spec(service, "web", [], around)


def web(root, *keys, **changes):
    return read(root, *keys, **changes).stacks["wiki"].services["web"]


def test_each_service_of_a_stack_finds_its_names_at_the_proxy(tmp_path):
    stacks = read(tmp_path, more=CRON).stacks
    found = {each.own_hosts for each in stacks["wiki"].services.values()}
    assert found == {(("wiki-our-school.local", "10.0.0.1"),)}
    assert stacks["notes"].services["web"].own_hosts == ()


def test_a_domain_and_a_line_of_the_file_win(tmp_path):
    assert web(tmp_path, domain="school.internal").own_hosts == ()
    assert web(tmp_path, "extra_hosts: ['wiki-our-school.local:10.0.0.9']").own_hosts == ()


def test_a_running_service_does_not_restart_to_get_its_names(tmp_path):
    new = web(tmp_path)
    old = replace(new, own_hosts=())
    assert spec_digest(new, []) == spec_digest(old, [])
    assert changed_keys(sent(new), sent(old)) == []
    written = replace(new, extra_hosts=(("printer.local", "10.0.0.9"),))
    assert changed_keys(sent(written), sent(old)) == ["extra_hosts"]


def test_up_awaits_the_port_of_a_hostname_and_restarts_nothing_for_that(tmp_path):
    new = web(tmp_path)
    old = replace(new, proxied_ports=())
    assert [str(server_ports(service).awaited()) for service in (new, old)] == [
        "port 80",
        "port 22",
    ]
    assert spec_digest(new, []) == spec_digest(old, [])
    assert spec_parts(new, [], ()) == spec_parts(old, [], ())


def test_only_the_hostname_of_another_service_counts_as_called(tmp_path):
    url = "environment: {URL: 'https://wiki-our-school.local/'}"
    services = read(tmp_path, url, more=f"  cron: {{image: web, {url}}}\n").stacks["wiki"].services
    assert services["web"].called_hostnames == ()
    cron = services["cron"]
    assert cron.called_hostnames == ("wiki-our-school.local",)
    assert spec_digest(cron, []) == spec_digest(replace(cron, called_hostnames=()), [])


def test_a_service_follows_its_names_to_a_new_address_once(tmp_path):
    def checked(olds, service):
        news = {"spec": sent(service), "file_digest": spec_digest(service, [])}
        return RolloutProvider().check(olds, news | {"service": "wiki_web"}).inputs

    before, after = web(tmp_path), web(tmp_path, floatingAddress="10.0.0.200")
    first = checked({}, before)
    second = checked(first, after)
    assert first["file_digest"] == second["file_digest"]
    assert first["spec_digest"] != second["spec_digest"] == checked(second, after)["spec_digest"]
    assert changed_keys(sent(after), sent(before)) == ["extra_hosts"]


def test_a_config_can_have_the_labs_root_and_never_gets_its_key(tmp_path):
    def root(**changes):
        more = "configs: {root: {environment: CLOUDLET_ROOT_CERTIFICATE}}"
        lab = read(tmp_path, "configs: [root]", more, **changes)
        return lab.stacks["wiki"].configs["root"].data.decode(), lab.names.site.root

    given, offered = root(authority=certificates.new_authority("school", "local", NOW))
    assert given == offered
    assert root()[0].startswith("# This lab has no root")
