"""A user's own program gets checked arguments, defaults and outputs."""

import asyncio
import base64
from dataclasses import replace
from pathlib import Path

import pulumi
import pytest

from components import compose
from components.compose.storage import home_constraint
from components.compose.units import parse_duration
from components.config import model
from components.images.registry import RegistryArgs
from components.images.registry_place import RegistryPlace
from components.members.swarm_init import SwarmSettings
from components.phone import Phone, PhoneArgs
from components.placement.pipeline import tie_to_data
from components.remote.ssh import Host
from components.stack import Stack, StackArgs
from components.storage import planning
from components.storage.folders.image_mounts import ImageMounts
from components.swarm import Member, Swarm, SwarmArgs
from tests.support.phone_samples import phone_args
from tests.support.recorder import ANSWERS, run


def load(services):
    text = f"services: {services}\nvolumes: {{data: {{}}}}"
    return compose.load(text, source="s.yml", stack="s", variables={}, read=str, builds=True)


def swarm():
    member = Member(phone=Phone("one", phone_args("one")), role="manager")
    return Swarm("swarm", SwarmArgs(members={"one": member}))


def deployed(spec, **more):
    """What the program registered, and the outputs of its stack."""
    outputs = {}

    def program():
        stack = Stack("s", StackArgs(spec=spec, swarm=swarm(), **more))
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


DATABASE = "{db: {image: db, volumes: ['data:/d']}}"


def test_the_args_give_each_resource_the_inputs_that_the_keywords_give_it(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    # The keywords would also choose how other services reach this one.
    services = """{db: {
        image: db, volumes: ['data:/d'], deploy: {endpoint_mode: dnsrr},
        sysctls: {net.ipv4.tcp_keepalive_time: 1, net.ipv4.tcp_retries2: 1}}}"""
    Path("s.yml").write_text(f"services: {services}\nvolumes: {{data: {{}}}}")
    addresses = {"one": "10.0.0.1", "two": "10.0.0.2"}

    def with_keywords():
        phones = [Phone(name, address=at, key_file="key") for name, at in addresses.items()]
        Stack("s", swarm=Swarm("swarm", managers=phones), file="s.yml")

    def with_args():
        members = {}
        for name, at in addresses.items():
            host = Host(name=name, host=at, port=22, user="user", key_file="key")
            phone = Phone(name, PhoneArgs(host=host, address=at))
            members[name] = Member(phone=phone, role="manager")
        swarm = Swarm("swarm", SwarmArgs(members=members))
        Stack("s", StackArgs(spec=load(services), swarm=swarm))

    def inputs(program):
        return {made.name: (made.inputs, made.secret) for made in run(program)[0].made}

    given = inputs(with_args)
    assert given == inputs(with_keywords)
    assert {"one-copies", "swarm-volumes", "swarm-volume-labels"} <= given.keys()


@pytest.mark.parametrize("more", [{}, {"guard_data": True}, {"guard_data": False}])
def test_a_service_always_stays_with_its_volume(more):
    made, _ = deployed(load(DATABASE), **more)
    constraints = made.service("s_db")["TaskTemplate"]["Placement"]["Constraints"]
    assert constraints == ["node.labels.cloudlet.volume.s_data == true"]
    assert [*made.one("swarm-volumes").inputs["groups"][0]["volumes"]] == ["s_data"]


def test_a_folder_that_the_image_declares_gets_a_volume_and_a_phone(monkeypatch):
    mounts = ImageMounts(query=lambda _: ["/state"])
    monkeypatch.setattr(planning, "image_mounts", lambda *_: mounts)
    task = deployed(load("{db: {image: db}}"))[0].service("s_db")["TaskTemplate"]
    (mount,) = task["ContainerSpec"]["Mounts"]
    assert mount["Target"] == "/state"
    assert task["Placement"]["Constraints"] == [home_constraint(mount["Source"])]


def test_a_service_without_data_runs_as_its_file_says():
    spec = load("{web: {image: web, ports: ['8080:80']}}")
    assert tie_to_data(spec) == spec


@pytest.mark.parametrize("field", ["gate", "volume_labels"])
def test_a_service_also_waits_for_the_programs_own_resource(field):
    async def late():
        await asyncio.sleep(0.3)
        return pulumi.CustomResource("test:index:Own", "own")

    def program():
        own = pulumi.Output.from_input(late())
        given = {"gate": lambda images: dict.fromkeys(images, own), "volume_labels": own}
        Stack("s", StackArgs(spec=load(DATABASE), swarm=swarm(), **{field: given[field]}))

    names = [made.name for made in run(program)[0].made]
    assert names.index("own") < names.index("s-db-rollout")


@pytest.mark.parametrize(("more", "count"), [({}, 0), ({"guard_data": False}, 1)])
def test_a_program_that_declines_the_guard_is_told_that_it_stays(more, count, monkeypatch):
    warnings = []
    monkeypatch.setattr(pulumi, "warn", warnings.append)
    deployed(load(DATABASE), **more)
    assert sum("guard_data=False has no effect" in line for line in warnings) == count


@pytest.mark.parametrize("login", [b'{"identitytoken": "t"}', b"{}"])
def test_a_registrys_header_needs_no_user_and_password(login):
    header = base64.urlsafe_b64encode(login).decode()
    made, _ = deployed(load(DATABASE), registry_auth={"registry.example": header})
    assert made.service("s_db")


@pytest.mark.parametrize("wrong", [{"log_max_size": "much"}, {"log_max_files": 0}])
def test_a_limit_of_logs_that_docker_would_refuse_is_refused_at_once(wrong):
    with pytest.raises(ValueError, match=f"PhoneArgs.{next(iter(wrong))}"):
        phone_args(**wrong)


def test_own_options_for_logs_keep_the_driver_for_which_they_were_written():
    own = {"log-opts": {"max-file": "1", "labels": "team"}}
    keys = phone_args(docker_config=own).daemon_keys
    assert (keys.get("log-driver"), keys["log-opts"]) == (None, own["log-opts"])

    made, _ = run(lambda: Phone("one", address="10.0.0.1", docker_config=own))
    assert made.one("one-docker-config").inputs["keys"]["log-driver"] == "local"


def test_a_single_log_file_is_not_compressed_because_no_container_would_start():
    assert phone_args(log_max_files=1).daemon_keys["log-opts"]["compress"] == "false"
