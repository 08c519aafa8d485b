"""With keyword arguments, the components behave like a lab, and take Outputs."""

import base64
import json
from dataclasses import replace
from pathlib import Path

import pulumi
import pulumi_docker as docker
import pytest
from pulumi.output import UNKNOWN

from cloudlet.program import deploy
from components import Phone, Stack, Swarm, Wifi, compose
from components.images import registry_login
from components.images.registry import Registry, RegistryArgs
from components.images.registry_place import RegistryPlace
from components.members.swarm_init import SwarmSettings
from components.mocks import Mocks
from components.phones.admission import Admission
from components.storage import declared_stacks, planning
from components.storage.folders.image_mounts import ImageMounts
from tests.support.phone_samples import phone_args
from tests.support.recorder import run

DATABASE = "services: {db: {image: db, volumes: ['data:/d']}}\nvolumes: {data}"
later = pulumi.Output.from_input


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    yield
    pulumi.runtime.set_all_config({})


def phone(name="one", **more):
    return Phone(name, **{"address": "10.0.0.1", **more})


def swarm(**more):
    return Swarm("swarm", managers=[phone(**more)])


def stack(text, name="s", on=None, kind="file", **more):
    Path(f"{name}.yml").write_text(text)
    return Stack(name, swarm=on or swarm(), **{kind: f"{name}.yml"}, **more)


def container(made, name="s_web"):
    return made.service(name)["TaskTemplate"]["ContainerSpec"]


def configure_lab(routing="mesh"):
    settings = {
        "phones": {"one": {"address": "10.0.0.1", "role": "manager"}},
        "ssh": {"user": "user", "privateKeyFile": "key"},
        "stacks": {"s": {"file": "s.yml"}},
    }
    config = {f"cloudlet:{key}": json.dumps(it) for key, it in settings.items()}
    pulumi.runtime.set_all_config(config | {"cloudlet:routing": routing})


@pytest.mark.parametrize("routing", ["mesh", "host"])
def test_the_short_form_gives_each_resource_the_inputs_that_a_lab_gives_it(routing):
    text = """
    services:
      db: {image: db, volumes: ['data:/d']}
      web: {image: web, ports: ['8080:80'], environment: {AT: $ENTRY_ADDRESS}}
    volumes: {data}
    """

    def inputs(program):
        # Only a lab knows all phones and services in advance.
        only_lab = ("roll-call", "images", "entry", "swarm-docker", "swarm-init")
        made = run(program)[0].made
        return {it.name.removeprefix("swarm-"): it.inputs for it in made if it.name not in only_lab}

    short = inputs(lambda: stack(text, on=swarm(routing=routing, key_file="key")))
    configure_lab(routing)
    assert short == inputs(deploy)
    assert "cloudlet.volume.s_data" in str(short["s-db-rollout"]["spec"])


def volumes(made, name="swarm-volumes"):
    return [it for group in made.one(name).inputs["groups"] for it in group["volumes"]]


def test_a_stack_after_deploy_gets_a_phone_for_its_volume():
    Path("s.yml").write_text(DATABASE)
    configure_lab()
    made, _ = run(lambda: stack(DATABASE, "t", deploy().swarm))
    assert volumes(made, "volumes") == ["s_data", "t_data"]


def test_all_volumes_get_their_phones_before_a_member_changes_despite_a_blocking_call():
    def program():
        stack(DATABASE, "a", own := swarm())
        docker.get_network(name="any")
        stack(DATABASE, "b", own)

    made, _ = run(program)
    assert volumes(made) == ["a_data", "b_data"]
    assert made.made.index(made.one("swarm-volumes")) < made.made.index(made.one("swarm-one"))


def test_a_stack_that_comes_too_late_to_pin_its_volume_is_refused():
    def late(own):
        with pytest.raises(ValueError, match="not in `apply`"):
            stack(DATABASE, on=own)

    def program():
        own = swarm()
        own.node_ids["one"].apply(lambda _: late(own))

    assert not run(program)[0].of("Rollout")


def test_two_swarms_keep_the_volumes_of_one_stack_apart():
    def program():
        for it in "ab":
            stack(DATABASE, f"on-{it}", Swarm(it, managers=[phone(f"of-{it}")]), stack_name="s")

    made, _ = run(program)
    assert [[it["name"] for it in each.inputs["phones"]] for each in made.of("Volumes")] == [
        ["of-a"],
        ["of-b"],
    ]
    assert len({it.name for it in made.made}) == len(made.made)


WEB = """
services:
  web:
    image: ${IMAGE}
    command: [serve, "--key=${KEY}"]
    environment: {KEY: "${KEY}", PORT: "${PORT}"}
    secrets: [key]
  other: {image: other}
secrets: {key: {environment: KEY}}
"""
VALUES = {"IMAGE": "example.org/web:1", "KEY": "it's {{ $ä", "PORT": 5432.0}


@pytest.mark.parametrize("kind", ["file", "compose"])
def test_outputs_give_the_service_that_plain_values_give(kind):
    def deployed(wrap):
        def program():
            variables = {key: wrap(it) for key, it in VALUES.items()}
            stack(WEB, kind=kind, variables=variables, logins={"example.org": ("me", wrap("pw"))})

        return run(program)[0]

    plain, made = deployed(lambda it: it), deployed(pulumi.Output.secret)
    rollout = made.one("s-web-rollout")
    assert made.service("s_web") == plain.service("s_web")
    assert rollout.inputs["file_digest"] == plain.one("s-web-rollout").inputs["file_digest"]
    assert "login" in rollout.secret
    assert "PORT=5432" in container(made)["Env"]
    assert base64.b64decode(made.of("Secret")[0].inputs["data"]).decode() == VALUES["KEY"]
    assert registry_login.read(rollout.inputs["login"]) == ("me", "pw")


def test_a_preview_with_unknown_values_has_all_resources_and_knows_the_other_services():
    def program():
        stack(WEB, variables={key: later(UNKNOWN) for key in VALUES})

    made, _ = run(program, preview=True)
    known, _ = run(lambda: stack(WEB, variables=VALUES))
    assert sorted(it.type for it in made.made) == sorted(it.type for it in known.made)
    assert container(made, "s_other") == container(known, "s_other")


def test_a_stack_with_a_volume_can_use_an_output_of_another():
    def program():
        first = stack(DATABASE, "a", own := swarm(address=later("10.0.0.7")))
        text = DATABASE.replace("image: db", "image: db, command: $ID $ENTRY_ADDRESS")
        stack(text, "b", own, variables={"ID": first.service_ids["db"]})

    made, _ = run(program)
    assert container(made, "b_db")["Args"] == ["a-db-id", "10.0.0.7"]
    assert made.one("one-network").inputs["create"].endswith(" one 10.0.0.7 4789")
    assert made.one("one-contact").inputs["phone"]["host"] == "10.0.0.7"


@pytest.mark.parametrize(
    "setting",
    [
        "ports: ['${X}:80']",
        "deploy: {replicas: $X}",
        "deploy: {placement: {constraints: ['node.labels.a == $X']}}",
        "volumes: ['/srv/$X:/d']",
        "volumes: ['$X:/d']",
        "networks: [$X]",
        "env_file: $X",
        "depends_on: [$X]",
        "environment: [$X=1]",
        "cap_add: [$X]",
    ],
)
def test_an_output_that_decides_about_resources_is_refused_by_its_name(setting):
    with pytest.raises(pulumi.RunError, match=r"variables\.X is an Output"):
        run(
            lambda: stack(
                f"services: {{web: {{image: web, {setting}}}}}", variables={"X": later("1")}
            )
        )


HOME_SERVER = """
services:
  job: {image: job, x-cloudlet-schedule: '@daily'}
  web: {image: web, network_mode: host, ports: [8123]}
"""


def test_phones_get_the_scheduler_and_the_ports_of_stacks_that_follow_them():
    made, _ = run(lambda: stack(HOME_SERVER, kind="compose"))
    assert made.one("one-open-ports").inputs["ports"] == ["8123/tcp"]
    assert made.of("Scheduler")


def test_a_mistake_in_a_stack_does_not_close_its_ports():
    def program():
        stack(HOME_SERVER, "a", own := swarm(), kind="compose")
        with pytest.raises(pulumi.RunError):
            stack("servces: {}", "b", own)

    assert not run(program)[0].of("OpenPorts")


def test_an_images_volume_gets_a_phone_and_no_registry_is_asked_for_a_placeholder(monkeypatch):
    mounts = ImageMounts(query={"db:latest": ["/data"]}.__getitem__)
    monkeypatch.setattr(planning, "image_mounts", lambda *_: mounts)
    text = "services: {db: {image: db}, web: {image: $IMAGE}}"
    made, _ = run(lambda: stack(text, kind="compose", variables={"IMAGE": later("web")}))
    (mount,) = container(made, "s_db")["Mounts"]
    assert volumes(made) == [mount["Source"]]


def test_transform_service_reaches_the_spec():
    made, _ = run(lambda: stack(DATABASE, transform_service=lambda it: replace(it, user="70")))
    assert container(made, "s_db")["User"] == "70"


def test_two_stacks_cannot_publish_one_port():
    def program():
        own = swarm()
        for name in "ab":
            stack("services: {web: {image: web, ports: ['8080:80']}}", name, own)

    with pytest.raises(pulumi.RunError, match="8080"):
        run(program)


def test_a_log_driver_gets_no_option_that_it_refuses():
    _, made = run(lambda: phone(docker_config={"log-driver": "syslog"}))
    assert "log-opts" not in made.args.daemon_keys


@pytest.mark.parametrize(
    ("program", "message"),
    [
        (lambda: Phone("one"), "needs the argument address"),
        (lambda: Phone("one", "10.0.0.1"), "args is a str"),
        (lambda: Phone("one", phone_args(), user="me"), "either a PhoneArgs or user"),
        (lambda: phone(pasword=""), "no argument pasword"),
        (lambda: phone("My Phone"), "cannot be a phone's name"),
        (lambda: phone(address="10.0.0"), "Phone.address: "),
        (lambda: phone(key_file="id.pub"), "Phone.key_file: .* is the public key"),
        (lambda: phone(routing=later("host")), "Phone.routing is an Output"),
        (lambda: phone_args(ceiling=later(80)), "PhoneArgs.ceiling is an Output"),
        (lambda: Wifi(ssid=later("a"), password=""), "Wifi.ssid is an Output"),
        (lambda: SwarmSettings(heartbeat=later(1)), "heartbeat is an Output"),
        (lambda: SwarmSettings(address_pool=later("")), "address_pool is an Output"),
        (lambda: phone(docker_config="x"), "Phone.docker_config is a str; write a dict"),
        (lambda: stack(DATABASE, variables={"A", "b"}), "Stack.variables is a set; write a dict"),
        (lambda: Swarm("s", managers=[phone()], availability="drain"), "is a str; write a dict"),
        (
            lambda: Swarm(
                "s", managers=[one := phone()], workers=[phone("two", address=one.args.address)]
            ),
            "one and two have the same address",
        ),
        (lambda: Swarm("s", managers=[]), "managers is empty"),
        (lambda: Swarm("s", managers=later([])), "Swarm.managers is an Output"),
        (lambda: Swarm("s", managers=[phone()] * 2), "one is a member already"),
        (lambda: Swarm("s", managers=[phone()], labels={"two": {}}), "two is no member"),
        (lambda: Stack("s", swarm=later({}), file="a"), "one Pulumi stack owns a swarm"),
        (lambda: Stack("s", swarm=swarm()), "either the argument file or"),
        (lambda: Stack("s", swarm=swarm(), file=[later("a")]), "Stack.file is an Output"),
        (lambda: Stack("s", swarm=swarm(), file="none.yml"), "none.yml: cannot be read"),
        (lambda: stack(DATABASE, variables={"X": None}), "variables.X is a NoneType"),
        (
            lambda: compose.load("", source="s", stack="s", variables={"X": later("")}, read=str),
            "variable X is no text",
        ),
    ],
)
def test_a_wrong_argument_is_named(program, message):
    with pytest.raises(
        (ValueError, TypeError, pulumi.RunError, compose.ComposeError), match=message
    ):
        run(program)


def test_a_mocked_test_that_returns_an_output_waits_for_no_timeout(monkeypatch):
    deadline = declared_stacks.Deadline(declared_stacks.BLOCKED_TIMEOUT_SECONDS)
    monkeypatch.setattr(declared_stacks, "Deadline", lambda _: deadline)
    pulumi.runtime.set_mocks(Mocks(), preview=False)
    pulumi.runtime.test(lambda: stack("services: {web: {image: web}}").service_ids)()
    assert not deadline.expired


def with_registry(text, **more):
    place = RegistryPlace(phone="one", address="10.0.0.1", port=5080)
    own = swarm(**{"registry": place, **more})
    registry = Registry("r", RegistryArgs(place=place, phone=own.hosts["one"], cache_mb=100))
    return stack(text, on=own, registry=registry)


def test_no_stack_publishes_a_port_of_the_registry():
    with pytest.raises(pulumi.RunError, match="registry uses port 5080"):
        run(lambda: with_registry("services: {web: {image: web, ports: ['5080:80']}}"))


def test_a_preview_refuses_a_build_that_the_phones_could_not_pull():
    Path("Dockerfile").write_text("FROM scratch")
    text = "services: {web: {build: .}}"
    with pytest.raises(pulumi.RunError, match=r"one could not pull.*registry=RegistryPlace\("):
        run(lambda: with_registry(text, registry=None), preview=True)
    assert run(lambda: with_registry(text), preview=True)[0].of("BuiltImage")
    subnet = {"insecure-registries": ["10.0.0.0/24"]}
    run(lambda: with_registry(text, registry=None, docker_config=subnet), preview=True)


def test_a_swarm_refuses_a_port_that_the_firewalls_do_not_open():
    settings = SwarmSettings(data_path_port=7789)
    with pytest.raises(pulumi.RunError, match="write data_path_port=7789 for each Phone"):
        run(lambda: Swarm("s", managers=[phone()], settings=settings))
    run(lambda: Swarm("s", managers=[phone(data_path_port=7789)], settings=settings))


def test_passwords_log_in_over_the_cable_only_unless_the_program_says_otherwise():
    made, _ = run(lambda: [phone(), phone("two", allow_passwords="anywhere")])
    assert made.one("one-contact").inputs["admission"]["passwords"] == "cable"
    assert "admission" not in made.one("two-contact").inputs
    assert Admission().cable_only


@pytest.mark.parametrize("password", ["147147", ""])
def test_only_a_phone_without_a_private_password_has_an_input_for_a_new_pin(password):
    made, _ = run(lambda: [phone(password=password), phone("two", password="private")])
    assert made.one("one-condition").inputs["replaces_pin"] is True
    assert "replaces_pin" not in made.one("two-condition").inputs


def test_a_pin_written_as_a_number_logs_in_as_text():
    def password_of(pin):
        (contact,) = run(lambda: phone(password=pin))[0].of("Contact")
        return contact.inputs["password"]

    assert password_of(147147) == password_of("147147")
