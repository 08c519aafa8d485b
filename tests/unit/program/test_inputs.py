"""The edge of the program: one error for all mistakes, and plans that no machine changes."""

from __future__ import annotations

import json
import shutil
from pathlib import Path

import pulumi
import pytest

from cloudlet.program import inputs, outputs, plan_guard
from components.images.builds import builder_check
from components.phone import Phone
from components.stack import in_dependency_order
from components.storage.folders import last_deployment
from components.storage.folders.image_mounts import ImageMounts
from tests.support.keys import private_key
from tests.support.recorder import run

VALUES = {
    "cloudlet:phones": json.dumps({"phone-1": {"address": "10.0.0.1", "role": "manager"}}),
    "cloudlet:ssh": json.dumps({"user": "cloudlet", "privateKeyFile": "keys/id"}),
    "cloudlet:stacks": json.dumps({"shop": {"file": "stacks/shop.yml"}}),
    "cloudlet:secrets": json.dumps({"TOKEN": "top-secret-token"}),
    "docker:host": "unix:///elsewhere",
}


@pytest.fixture
def root(tmp_path: Path) -> Path:
    """A checkout with a key and one stack."""
    (tmp_path / "keys").mkdir()
    private_key(tmp_path / "keys" / "id")
    (tmp_path / "stacks").mkdir()
    (tmp_path / "stacks" / "shop.yml").write_text(
        "services:\n  web:\n    image: web:1\n    environment:\n"
        "      TOKEN: ${TOKEN}\n      HOST: ${ENTRY_ADDRESS}\n"
    )
    return tmp_path


def read(root: Path, **changes: str) -> inputs.LabArgs:
    values = {**VALUES, **{f"cloudlet:{key}": value for key, value in changes.items()}}
    return inputs.read(values, encrypted={"cloudlet:secrets"}, project="cloudlet", root=root)


def test_a_stack_is_given_the_labs_secrets_and_its_entry_address(root: Path) -> None:
    lab = read(root)
    (web,) = in_dependency_order(lab.stacks["shop"].services)
    assert web.environment == {"TOKEN": "top-secret-token", "HOST": "10.0.0.1"}
    assert lab.secret_values == {"top-secret-token"}


def test_a_deployed_password_of_an_account_is_not_replaced_by_none(root, monkeypatch):
    (root / "stacks/shop.yml").write_text(
        "services: {web: {image: web:1, environment: [SMTP_PASSWORD]}}"
    )
    assert read(root).stacks["shop"].services["web"].environment == {}
    spec = {"TaskTemplate": {"ContainerSpec": {"Env": ["SMTP_PASSWORD=deployed"]}}}
    kind = "pulumi-python:dynamic/cloudlet:Rollout"
    state = [{"type": kind, "inputs": {"service": "shop_web", "spec": spec}}]
    mounts = ImageMounts(last=last_deployment.parse(state, lambda: state))
    monkeypatch.setattr(inputs, "_image_mounts", lambda *_: mounts)
    with pytest.raises(pulumi.RunError, match="would lose the SMTP_PASSWORD"):
        read(root)


def test_a_missing_builder_ends_the_program_before_its_first_resource(root, monkeypatch):
    (root / "stacks/shop.yml").write_text("services: {web: {build: .}}")
    (root / "stacks/Dockerfile").write_text("FROM scratch\n")
    monkeypatch.setattr(builder_check, "_is_real", lambda: True)
    monkeypatch.setattr(builder_check.program_state, "if_readable", lambda **_: ())
    monkeypatch.setattr(builder_check.builder, "why_missing", lambda: "it has no builder")
    monkeypatch.setattr(pulumi.runtime, "is_dry_run", lambda: False)
    with pytest.raises(pulumi.RunError, match="must build shop_web, but it has no builder"):
        read(root, registry=json.dumps({"phone": "phone-1"}))


def test_a_saved_plans_checksums_follow_each_secret_but_not_the_folder(root, tmp_path_factory):
    def checksums(folder):
        return {*plan_guard.checksums(read(folder)).items()}

    (root / "stacks/shop.yml").write_text(
        "services: {web: {image: web:1, env_file: a.env, secrets: [a]}}\n"
        "secrets: {a: {file: a.txt, name: a}}"
    )
    files = ("stacks/a.env", "stacks/a.txt")
    for file in files:
        (root / file).write_text("A=old")
    before = checksums(root)
    for file in files:
        copy = shutil.copytree(root, tmp_path_factory.mktemp("copy") / "lab")
        assert checksums(copy) == before
        (copy / file).write_text("A=new")
        assert dict(checksums(copy) - before).keys() == {"stack shop"}


def test_the_outputs_have_no_title_and_no_user_from_a_secret(root):
    (root / "stacks/shop.yml").write_text("""
services:
  web:
    image: web:1
    ports: ["80:80"]
    environment: {ADMIN_USER: $WHO, ADMIN_PASSWORD: $TOKEN}
    deploy: {labels: {cloudlet.page.80: $WHO}}
""")
    shop = {"file": "stacks/shop.yml", "variables": {"WHO": "sesame"}, "labSecrets": ["TOKEN"]}
    values = VALUES | {"cloudlet:stacks": json.dumps({"shop": shop})}
    lab = inputs.read(values, encrypted={*values}, project="cloudlet", root=root)
    assert (outputs.pages(lab.stacks.values(), "a"), lab.applications) == (
        {"shop_web:80": "http://a:80"},
        {"shop": {"user": "", "secret": "TOKEN"}},
    )


def test_a_floating_address_is_where_browsers_go_and_managers_may_have_it(root: Path) -> None:
    lab = read(root, floatingAddress="10.0.0.200")
    assert lab.entry_address == "10.0.0.200"
    assert lab.address_holders == {"phone-1": "10.0.0.1"}
    assert any("needs two managers" in warning for warning in lab.warnings)


def test_a_registrys_login_goes_to_docker_and_counts_as_a_secret(root: Path) -> None:
    logins = json.dumps({"ghcr.io": {"username": "ada", "password": "registry-password"}})
    values = {**VALUES, "cloudlet:logins": logins}
    encrypted = {"cloudlet:secrets", "cloudlet:logins"}
    lab = inputs.read(values, encrypted=encrypted, project="cloudlet", root=root)
    assert set(lab.registry_auth) == {"ghcr.io"}
    assert "registry-password" in lab.secret_values


def test_the_key_is_named_as_every_machine_with_the_checkout_understands_it(root: Path) -> None:
    assert read(root).phones["phone-1"].host.key_file == "keys/id"


@pytest.mark.parametrize(
    ("path", "told"),
    [("/lab/stacks/x.yml", "stacks/x.yml"), ("~/.ssh/id", "~/.ssh/id"), ("/etc/key", "/etc/key")],
)
def test_paths_in_plans_do_not_change_with_the_machine(path: str, told: str) -> None:
    assert inputs.portable(Path(path).expanduser(), Path("/lab")) == told


def test_a_mistake_in_a_stack_is_an_error_that_pulumi_shows_without_a_traceback(
    root: Path,
) -> None:
    (root / "stacks" / "shop.yml").write_text("services: {web: {image: 'web:${NO}', colour: red}}")
    with pytest.raises(pulumi.RunError) as caught:
        read(root)
    lines = str(caught.value).splitlines()
    assert len(lines) == 2
    assert all(line.startswith("stacks/shop.yml: services.web.") for line in lines)


@pytest.mark.parametrize(("encrypted", "told"), [((), '"two"'), (("stacks",), r'"\${COPIES}"')])
def test_a_wrong_variable_is_shown_unless_pulumi_keeps_it_secret(
    root: Path, encrypted: tuple[str, ...], told: str
) -> None:
    (root / "web.yml").write_text("services: {web: {image: a, deploy: {replicas: '${COPIES}'}}}")
    stacks = {"web": {"file": "web.yml", "variables": {"COPIES": "two"}}}
    keys = {f"cloudlet:{key}" for key in ("secrets", *encrypted)}
    values = {**VALUES, "cloudlet:stacks": json.dumps(stacks)}
    with pytest.raises(pulumi.RunError, match=f"{told} from stacks.web.variables.COPIES is not a"):
        inputs.read(values, encrypted=keys, project="cloudlet", root=root)


def test_a_misspelt_secret_is_reported_with_the_variable_that_lacks_a_value(root: Path) -> None:
    line = "secrets.TOKN: no compose file uses it; did you mean TOKEN?"
    with pytest.raises(pulumi.RunError, match="variable TOKEN is not defined") as caught:
        read(root, secrets='{"TOKN": "hunter2"}')
    assert str(caught.value).splitlines()[0] == line


def test_a_missing_key_stops_an_up_but_not_a_preview(
    root: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("components.phones.login.ssh_key.is_mocked", lambda: False)
    (root / "keys" / "id").unlink()
    with pytest.raises(pulumi.RunError, match=r"ssh\.privateKeyFile: .* does not exist"):
        read(root)
    monkeypatch.setattr(pulumi.runtime, "is_dry_run", lambda: True)
    assert read(root).phones["phone-1"].host.key_file == "keys/id"


def test_an_invalid_key_is_one_error_for_all_phones(root: Path) -> None:
    (root / "keys" / "id").write_text("hello")
    with pytest.raises(
        pulumi.RunError, match=r"ssh\.privateKeyFile: .* is not a readable private key"
    ):
        read(root)


def test_a_stack_that_is_no_text_is_named(root: Path) -> None:
    (root / "stacks" / "shop.yml").write_bytes(b"# caf\xe9")
    with pytest.raises(pulumi.RunError, match=r"^stacks/shop\.yml: is not UTF-8 text"):
        read(root)


def test_a_stack_may_stand_in_several_files_of_which_the_first_gives_the_folder(
    root: Path,
) -> None:
    (root / "more").mkdir()
    (root / "more" / "more.yml").write_text(
        "services: {web: {env_file: web.env}}\nsecrets: {s: {file: key}}"
    )
    (root / "stacks" / "web.env").write_text("TOKEN=\nCOLOUR=red\n")
    (root / "stacks" / "key").write_text("of the door")
    files = ["stacks/shop.yml", "more/more.yml"]
    shop = read(root, stacks=json.dumps({"shop": {"files": files}})).stacks["shop"]
    assert shop.services["web"].environment == {
        "COLOUR": "red",
        "HOST": "10.0.0.1",
        "TOKEN": "top-secret-token",
    }
    assert shop.secrets["s"].data == b"of the door"


def test_a_mistake_names_the_one_of_several_files_that_has_it(root: Path) -> None:
    (root / "more.yml").write_text("services: {web: {colour: red}}")
    files = ["stacks/shop.yml", "more.yml"]
    with pytest.raises(pulumi.RunError, match=r"^more\.yml: services\.web\.colour: unknown key"):
        read(root, stacks=json.dumps({"shop": {"files": files}}))


def test_two_stacks_cannot_publish_one_port(root: Path) -> None:
    text = "services: {web: {image: web, ports: ['80:80']}}"
    (root / "stacks" / "shop.yml").write_text(text)
    both = json.dumps({name: {"file": "stacks/shop.yml"} for name in ("a", "b")})
    with pytest.raises(pulumi.RunError, match="a_web and b_web both publish port 80"):
        read(root, stacks=both)


@pytest.mark.parametrize("routing", ["mesh", "host"])
def test_a_port_that_a_phone_itself_needs_is_not_published(root: Path, routing: str) -> None:
    ports = "['22:80', '2377:80', '7946:80/udp', '7946:80', '4789:80/udp', '8080:80', '22:80/udp']"
    text = f"services: {{web: {{image: web, ports: {ports}}}}}"
    (root / "stacks" / "shop.yml").write_text(text)
    with pytest.raises(pulumi.RunError) as caught:
        read(root, routing=routing)
    who = {"22/tcp": "SSH", "4789/udp": "swarm.dataPathPort"}
    assert str(caught.value).splitlines() == [
        f"stacks.shop: services.web.ports: {who.get(port, 'Swarm')} uses {port} on every phone; "
        "publish a different port"
        for port in ("22/tcp", "2377/tcp", "4789/udp", "7946/tcp", "7946/udp")
    ]


def test_a_phone_whose_ssh_listens_elsewhere_has_its_own_port_to_keep(root: Path) -> None:
    def told(phone: dict[str, object]) -> str:
        phones = {"phone-1": {"address": "10.0.0.1", "role": "manager", **phone}}
        with pytest.raises(pulumi.RunError) as caught:
            read(root, phones=json.dumps(phones))
        return str(caught.value)

    text = "services: {web: {image: web, ports: ['22:80', '2222:80']}}"
    (root / "stacks" / "shop.yml").write_text(text)
    assert "ports: SSH uses 2222/tcp" in told({"ssh": {"host": "10.0.0.1", "port": 2222}})
    # Where this machine gets there by another way, the phone's own sshd is where it always is.
    assert "ports: SSH uses 22/tcp" in told({"ssh": {"host": "127.0.0.1", "port": 2222}})


def test_a_stacks_network_is_not_laid_over_the_phones(root: Path) -> None:
    def networks(**of: object) -> str:
        web = {"image": "web", "networks": ["n"]}
        text = json.dumps({"services": {"web": web}, "networks": {"n": of}})
        (root / "stacks" / "shop.yml").write_text(text)
        try:
            read(root)
        except pulumi.RunError as error:
            return str(error)
        return ""

    assert networks(ipam={"config": [{"subnet": "10.0.0.0/24"}]}) == (
        "stacks.shop: networks.n: 10.0.0.0/24 contains the address of phone-1; choose a subnet "
        "that nothing else uses"
    )
    assert networks(ipam={"config": [{"subnet": "10.0.1.0/24"}]}) == ""
    # A macvlan is made to share it.
    assert networks(driver="macvlan", ipam={"config": [{"subnet": "10.0.0.0/24"}]}) == ""


@pytest.mark.parametrize(
    "key", ["cloudlt:swarm", "Cloudlet:swarm", "cloud-let:engine", "lab:phones", "dev:wifi"]
)
def test_a_key_under_a_name_that_nobody_reads_is_reported_with_the_one_to_write(
    root: Path, key: str
) -> None:
    values = {**VALUES, key: "{}", "cloudlet:routing": "mehs"}
    with pytest.raises(pulumi.RunError) as caught:
        inputs.read(values, encrypted={"cloudlet:secrets"}, project="cloudlet", root=root)
    first, second = str(caught.value).splitlines()
    assert (
        first == f"{key}: cloudlet does not read this key; write cloudlet:{key.partition(':')[2]}"
    )
    assert second.startswith("routing: ")


@pytest.mark.parametrize(
    "key", ["pulumi:tags", "docker:host", "command:ssh", "aws:region", "cloudflare:zone"]
)
def test_keys_of_others_are_left_alone(root: Path, key: str) -> None:
    inputs.read({**VALUES, key: "x"}, encrypted={"cloudlet:secrets"}, project="cloudlet", root=root)


def test_what_is_external_is_left_to_the_swarm_to_say(root: Path) -> None:
    text = "services: {web: {image: web, secrets: [s]}}\nsecrets: {s: {external: true}}"
    (root / "stacks" / "shop.yml").write_text(text)
    assert read(root).stacks["shop"].secrets["s"].external


def test_published_ports_are_on_the_entry_phone_where_the_lab_says_so(root: Path) -> None:
    (root / "stacks" / "shop.yml").write_text("services: {web: {image: web, ports: ['80:80']}}")
    web = read(root, routing="host").stacks["shop"].services["web"]
    assert web.ports[0].mode == "host"
    assert web.placement.constraints == ("node.labels.cloudlet.phone == phone-1",)


def test_more_tasks_than_a_phone_has_ports_for_are_refused_where_all_ports_are_on_one(
    root: Path,
) -> None:
    text = "services: {web: {image: web, ports: ['80:80'], deploy: {replicas: 2}}}"
    (root / "stacks" / "shop.yml").write_text(text)
    assert read(root).stacks["shop"].services["web"].replicas == 2
    with pytest.raises(pulumi.RunError, match=r"services\.web: with routing: host.* mode: global"):
        read(root, routing="host")


DIGEST = f"sha256:{'a' * 64}"
TWO_PHONES = json.dumps(
    {
        "phone-1": {"address": "10.0.0.1", "role": "manager"},
        "phone-2": {"address": "10.0.0.2"},
    }
)


def test_a_service_stays_with_its_volume_without_a_line_in_its_file(root: Path) -> None:
    text = "services: {db: {image: db, volumes: ['data:/d']}}\nvolumes: {data: {}}"
    (root / "stacks" / "shop.yml").write_text(text)
    lab = read(root, phones=TWO_PHONES)
    assert lab.stacks["shop"].services["db"].pinned_volumes == ("shop_data",)
    assert lab.warnings == ()


def test_a_lab_has_the_digests_that_its_lock_file_has(root: Path) -> None:
    (root / "lock.yml").write_text(f"web:1: {{digest: '{DIGEST}', platforms: [linux/arm64]}}\n")
    lab = read(root, lock="lock.yml")
    assert lab.storage.lock.of("shop")["web:1"].digest == DIGEST
    assert lab.warnings == ()


def test_an_image_that_is_not_locked_is_a_warning_that_names_the_command(root: Path) -> None:
    assert read(root, lock="lock.yml").warnings == (
        "lock: lock.yml does not have web:1; run `make lock` to add them",
    )


@pytest.mark.parametrize("text", ["[", "- a", "web:1: {digest: short, platforms: []}", "web:1: x"])
def test_a_damaged_lock_is_an_error_that_says_what_to_do(root: Path, text: str) -> None:
    (root / "lock.yml").write_text(text)
    with pytest.raises(pulumi.RunError, match=r"lock\.yml: .*write a new one with `make lock`"):
        read(root, lock="lock.yml")


def hello(root: Path, build: str = ".", ports: str = "8080:8080") -> None:
    text = f"services: {{web: {{build: {build}, ports: ['{ports}']}}}}"
    (root / "stacks" / "shop.yml").write_text(text)


REGISTRY = json.dumps({"phone": "phone-1"})


def test_without_a_registry_a_build_says_what_it_lacks(root: Path) -> None:
    hello(root)
    with pytest.raises(pulumi.RunError, match=r"cloudlet:registry: \{phone: phone-1\}"):
        read(root)


def test_a_registry_is_one_of_the_phones_and_all_of_them_trust_it(root: Path) -> None:
    engine = json.dumps({"registryMirror": "http://10.0.0.9:5000"})
    lab = read(root, phones=TWO_PHONES, registry=REGISTRY, engine=engine)
    assert lab.registry is not None
    assert (lab.registry.images, lab.cache_mb) == ("10.0.0.1:5080", 4096)
    assert lab.storage.registries.mirror == "http://10.0.0.9:5000"
    for phone in lab.phones.values():
        assert phone.daemon_keys["registry-mirrors"] == [
            "http://10.0.0.1:5082",
            "http://10.0.0.9:5000",
        ]
        assert phone.daemon_keys["insecure-registries"] == [
            "10.0.0.1:5080",
            "10.0.0.1:5082",
            "10.0.0.9:5000",
        ]


def test_what_a_service_is_built_from_is_found_beside_its_file(root: Path) -> None:
    hello(root)
    (root / "stacks" / "Dockerfile").write_text("FROM busybox")
    lab = read(root, registry=REGISTRY)
    context = lab.contexts["shop"]["web"]
    assert (str(context.folder), str(context.dockerfile)) == ("stacks", "stacks/Dockerfile")


def test_a_secret_in_an_argument_of_a_build_is_refused(root: Path) -> None:
    hello(root)
    file = root / "stacks" / "shop.yml"
    file.write_text("services: {web: {build: {args: {TOKEN: '${TOKEN}'}}}}")
    (root / "stacks" / "Dockerfile").write_text("FROM busybox")
    with pytest.raises(pulumi.RunError, match=r"args\.TOKEN: contains a secret") as caught:
        read(root, registry=REGISTRY)
    assert "top-secret-token" not in str(caught.value)


def test_a_dockerfile_that_is_missing_is_reported_with_its_place(root: Path) -> None:
    hello(root)
    with pytest.raises(pulumi.RunError) as caught:
        read(root, registry=REGISTRY)
    assert str(caught.value) == (
        'stacks/shop.yml: services.web.build: there is no file "Dockerfile" in "."; write this '
        "file, or write the name of your file under dockerfile:"
    )


@pytest.mark.parametrize("port", [5080, 5081, 5082])
def test_the_registrys_ports_are_nobody_elses(root: Path, port: int) -> None:
    hello(root, ports=f"{port}:80")
    (root / "stacks" / "Dockerfile").write_text("FROM busybox")
    with pytest.raises(pulumi.RunError) as caught:
        read(root, registry=REGISTRY)
    assert str(caught.value) == (
        f"stacks.shop: services.web: the lab's registry uses port {port} (it uses 5080 to 5082); "
        "publish a different port, or change registry.port"
    )


@pytest.mark.parametrize(("port", "who"), [(2376, "Swarm"), (7946, "Swarm")])
def test_the_registry_takes_no_port_that_the_phones_need(root: Path, port: int, who: str) -> None:
    hello(root)
    (root / "stacks" / "Dockerfile").write_text("FROM busybox")
    with pytest.raises(pulumi.RunError, match=rf"registry.port: .* \d+, but {who} uses it"):
        read(root, registry=json.dumps({"phone": "phone-1", "port": port}))


def test_an_image_that_is_built_is_not_missing_in_a_lock(root: Path) -> None:
    hello(root)
    (root / "stacks" / "Dockerfile").write_text("FROM busybox")
    assert read(root, registry=REGISTRY, lock="lock.yml").warnings == ()


def test_file_keeps_its_meaning_and_warns_where_compose_has_a_different_one(root: Path) -> None:
    for name, text in {
        "compose.yaml": "services: {web: {image: web, env_file: a.env, volumes: [/srv/a:/a], "
        "environment: {PASS: '${PASS:-changeme}'}}}",
        "compose.override.yaml": "services: {web: {environment: {MORE: 1}}}",
        ".env": "PASS=mine",
        "a.env": "KEY=plum # choose one",
    }.items():
        (root / name).write_text(text)

    def seen(**entry: object) -> tuple[object, int]:
        lab = read(root, stacks=json.dumps({"app": entry}))
        advice = [line for line in lab.warnings if "write compose: instead" in line]
        return lab.stacks["app"].services["web"].environment, len(advice)

    assert seen(file="compose.yaml") == ({"PASS": "changeme", "KEY": "plum # choose one"}, 4)
    assert seen(compose="compose.yaml") == ({"PASS": "mine", "KEY": "plum"}, 0)
    for both in (".", ["compose.yaml", "compose.override.yaml"]):
        assert seen(compose=both) == ({"PASS": "mine", "KEY": "plum", "MORE": "1"}, 0)


@pytest.mark.parametrize("value", ["stacks", "", [], ["none.yml"], [1], {"a": "b"}, None])
def test_a_wrong_value_of_compose_gets_one_line(value: object, root: Path) -> None:
    with pytest.raises(pulumi.RunError, match=r"\Astacks\.app\.(compose|file: is missing).*\Z"):
        read(root, stacks=json.dumps({"app": {"compose": value}}))


@pytest.mark.parametrize(
    ("engine", "wanted"),
    [
        ({}, {"exchange_names", "watchdog"}),
        ({"watchdog": False}, {"exchange_names"}),
        ({"exchangeNames": False}, set()),
        ({"exchangeNames": False, "watchdog": True}, {"watchdog"}),
    ],
)
def test_a_phone_gets_the_watchdog_only_if_the_labs_file_allows_it(
    root: Path, engine: dict[str, bool], wanted: set[str]
) -> None:
    phone = read(root, engine=json.dumps(engine)).phones["phone-1"]
    made, _ = run(lambda: Phone("phone-1", phone))
    programs = made.one("phone-1-programs").inputs["script"]["programs"]
    assert {*programs} & {"exchange_names", "watchdog"} == wanted


@pytest.mark.parametrize(
    ("keys", "addresses"),
    [
        ("ports: ['1194:1194/udp']", ["10.0.0.1:1194/udp"]),
        (
            "ports: ['7000-7002:7000-7002/udp', '53:53/udp']",
            ["10.0.0.1:53/udp", "10.0.0.1:7000-7002/udp"],
        ),
        ("ports: ['80:80', '443:443/udp']", ["http://10.0.0.1:80"]),
        ("ports: ['80:80'], deploy: {replicas: 0}", None),
        ("ports: ['80:80'], deploy: {replicas: 0, labels: {cloudlet.page.80: Shop}}", None),
    ],
)
def test_up_names_the_addresses_at_which_a_task_answers(root, keys, addresses):
    (root / "stacks/shop.yml").write_text(f"services: {{web: {{image: web:1, {keys}}}}}")
    lab = read(root)
    assert lab.applications.get("shop", {}).get("ports") == addresses
    assert outputs.pages(lab.stacks.values(), "a") == {}
