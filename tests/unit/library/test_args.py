"""A user's own program gets checked arguments, defaults and outputs."""

from dataclasses import replace

import pulumi
import pytest
from phone_samples import phone_args
from recorder import ANSWERS, run

from components import compose
from components.compose.units import parse_duration
from components.config import model
from components.images.registry import RegistryArgs
from components.images.registry_place import RegistryPlace
from components.members.swarm_init import SwarmSettings
from components.phone import Phone
from components.placement.pipeline import Ingress, place
from components.stack import Stack, StackArgs
from components.swarm import Member, Swarm, SwarmArgs


def load(services):
    text = f"services: {services}\nvolumes: {{data: {{}}}}"
    return compose.load(text, source="s.yml", stack="s", variables={}, read=str, builds=True)


def deployed(spec):
    """What the program registered, and the outputs of its stack."""
    outputs = {}

    def program():
        member = Member(phone=Phone("one", phone_args("one")), role="manager")
        swarm = Swarm("swarm", SwarmArgs(members={"one": member}))
        stack = Stack("s", StackArgs(spec=spec, swarm=swarm))
        pulumi.Output.all(ids=stack.service_ids, ports=stack.ports).apply(outputs.update)

    return run(program)[0], outputs


@pytest.mark.parametrize(
    ("make", "message"),
    [
        (lambda: Member(phone=None, role="master"), "role is 'master'; write manager or worker"),
        (lambda: Member(phone=None, role="worker", availability="off"), "active or pause or drain"),
        (lambda: phone_args(host="10.0.0.1"), "PhoneArgs.host is a str; write a Host"),
        (lambda: phone_args(wifi="attic"), "PhoneArgs.wifi is a str; write a Wifi"),
        (lambda: SwarmArgs(members=[]), "members is a list; write a Mapping"),
        (lambda: SwarmArgs(members={"a": "manager"}), r"\['a'\] is a str; write a Member"),
        (lambda: SwarmArgs(members={}), "has no manager"),
        (lambda: SwarmArgs(members={"a": Member(phone=None, role="worker")}), "has no manager"),
        (lambda: SwarmSettings(heartbeat=5), "heartbeat is 5; write 1000000000 to"),
        (lambda: SwarmSettings(certificate_expiry=8760), "certificate_expiry is 8760"),
        (lambda: SwarmSettings(address_pool="10.20.0.1/16"), "10.20.0.1/16"),
        (lambda: SwarmSettings(address_pool_mask=12), "address_pool_mask is 12; write 16 to 29"),
        (lambda: SwarmSettings(data_path_port=80), "data_path_port is 80"),
        (
            lambda: RegistryArgs(
                place=RegistryPlace(phone="a", address="10.0.0.1", port=65535), phone={}, cache_mb=1
            ),
            "port is 65535; write 1024 to 65533",
        ),
        (lambda: StackArgs(spec=load("{web: {build: .}}"), swarm=None), "services.web has build"),
    ],
)
def test_a_wrong_argument_is_refused_before_any_resource_exists(make, message):
    with pytest.raises(ValueError, match=message):
        make()


def test_a_swarm_has_the_defaults_of_a_labs_file():
    written = model.WrittenSwarm()
    assert SwarmSettings() == SwarmSettings(
        address_pool=written.address_pool,
        address_pool_mask=written.address_pool_mask,
        certificate_expiry=parse_duration(written.certificate_expiry),
        heartbeat=parse_duration(written.heartbeat),
        data_path_port=written.data_path_port,
    )


def test_a_stack_has_the_ids_and_ports_of_its_services_and_jobs(monkeypatch):
    monkeypatch.setitem(ANSWERS, "Rollout", {"docker_id": "job-id"})
    web = "web: {image: web, ports: ['8443:443', '8080:80', '53']}"
    _, outputs = deployed(load(f"{{{web}, job: {{image: job, deploy: {{mode: global-job}}}}}}"))
    assert outputs == {
        "ids": {"web": "s-web-id", "job": "job-id"},
        "ports": {"web": [8080, 8443], "job": []},
    }


def test_a_stack_without_services_has_empty_outputs():
    assert deployed(replace(load("{web: {image: web}}"), services={}))[1] == {
        "ids": {},
        "ports": {},
    }


def test_a_service_with_a_volume_can_start_in_a_program_that_labels_no_home(monkeypatch):
    warnings = []
    monkeypatch.setattr(pulumi, "warn", warnings.append)
    made, _ = deployed(
        place({"s": load("{db: {image: db, volumes: ['data:/d']}}")}, Ingress())["s"]
    )
    assert "cloudlet.volume." not in str(made.one("s-db-rollout").inputs["spec"])
    (line,) = warnings
    assert "services.db: without StackArgs.volume_labels, Swarm may move" in line
