"""A stack that is changed in small steps, and updates that are undone."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.lab.support import deployments
from tests.lab.support.corpus import empty_swarm
from tests.lab.support.deployments import tasks_of
from tests.lab.support.harness import Lab, Run, wait_for
from tests.lab.support.tiny_images import TinyImages

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def tiny() -> TinyImages:
    return deployments.tiny_images()


@pytest.fixture(scope="module")
def swarm(lab: Lab, tiny: TinyImages) -> Lab:
    return empty_swarm(lab, tiny)


# Small changes

STACK = """
services:
  none:
    image: shop/plain:1
    ports: ["36000:8080"]
    deploy: {replicas: 2}
  one:
    image: shop/plain:1
    environment: {COLOUR: blue}
    secrets: [token]
    configs: [page]
    deploy: {replicas: 2}
  ten:
    image: shop/plain:1
    environment: {A: 1, B: 2, C: 3, D: 4, E: 5, F: 6, G: 7, H: 8, I: 9, VERSION: "1"}
    deploy: {replicas: 2, update_config: {order: start-first}}
secrets: {token: {file: token}}
configs: {page: {file: page}}
"""
SERVICES = ("none", "one", "ten")


class Changing:
    """A stack whose file is edited from one `up` to the next."""

    def __init__(self, lab: Lab, folder: Path) -> None:
        self.lab = lab
        self._folder = folder
        self.text = STACK
        self.write("token", "first")
        self.write("page", "first")

    def write(self, name: str, content: str) -> None:
        (self._folder / name).write_text(content)

    def edit(self, service: str, old: str, new: str) -> None:
        """Replaces a text in one service."""
        head, mark, rest = self.text.partition(f"\n  {service}:")
        assert old in rest, (service, old)
        self.text = head + mark + rest.replace(old, new, 1)

    def up(self, *options: str) -> Run:
        self.write("changing.yml", self.text)
        stacks = {"changing": {"file": str(self._folder / "changing.yml")}}
        self.lab.configure(stacks=stacks, routing="mesh")
        return self.lab.pulumi("up", "--yes", "--skip-preview", *options)

    def tasks(self) -> dict[str, list[str]]:
        return {name: tasks_of(self.lab, f"changing_{name}") for name in SERVICES}

    def only(self, service: str, before: dict[str, list[str]]) -> list[str]:
        """The tasks of ``service`` now; all others must run on as they did."""
        now = self.tasks()
        assert now | {service: []} == before | {service: []}
        return now[service]


@pytest.fixture(scope="module")
def changing(swarm: Lab, tmp_path_factory: pytest.TempPathFactory) -> Changing:
    made = Changing(swarm, tmp_path_factory.mktemp("changing"))
    made.up().ok()
    return made


@pytest.mark.parametrize("service", ["ten", "none", "one"])
def test_scaling_restarts_no_task_and_is_one_change(changing: Changing, service: str) -> None:
    before = changing.tasks()
    changing.edit(service, "replicas: 2", "replicas: 3")
    done = changing.up().ok()
    assert set(before[service]) < set(changing.only(service, before))
    assert "~ 1 updated" in done.output


def test_a_new_value_rolls_only_its_service_and_keeps_it_scaled(changing: Changing) -> None:
    changing.edit("ten", "I: 9", "I: 10")
    before = changing.tasks()
    changing.up().ok()
    after = changing.only("ten", before)
    assert len(after) == len(before["ten"])
    assert not set(after) & set(before["ten"])


def test_a_new_secret_rolls_its_user_alone_and_the_old_one_is_gone(changing: Changing) -> None:
    before = changing.tasks()
    changing.write("token", "second")
    changing.up().ok()
    assert not set(changing.only("one", before)) & set(before["one"])
    listed = changing.lab.on("phone-1", "docker secret ls --format '{{.Name}}'")
    assert listed.count("changing_token-") == 1


@pytest.mark.parametrize(
    ("service", "old", "new"),
    [
        ("none", "shop/plain:1", "shop/plain:2"),
        ("none", "36000:8080", "36001:8080"),
        ("one", "COLOUR: blue", "COLOUR: red"),
        ("ten", "deploy: {", "deploy: {placement: {constraints: [node.role == manager]}, "),
    ],
)
def test_a_small_change_touches_only_the_named_service(
    changing: Changing, service: str, old: str, new: str
) -> None:
    before = changing.tasks()
    changing.edit(service, old, new)
    changing.up().ok()
    changing.only(service, before)
    inspected = deployments.inspected(changing.lab)["service", f"changing_{service}"]
    assert {"36001:8080": "36001", "shop/plain:2": "shop/plain:2", "COLOUR: red": "COLOUR=red"}.get(
        new, "node.role == manager"
    ) in str(inspected)


def test_a_new_config_rolls_its_user_alone(changing: Changing) -> None:
    before = changing.tasks()
    changing.write("page", "second")
    changing.up().ok()
    assert not set(changing.only("one", before)) & set(before["one"])


def test_after_all_changes_a_refresh_finds_nothing(changing: Changing) -> None:
    changing.lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()


# What goes wrong


def test_an_update_that_fails_is_reported_with_its_log_and_rolled_back(changing: Changing) -> None:
    before = changing.tasks()
    changing.edit("ten", 'VERSION: "1"', 'VERSION: "2", FAIL: no database')
    done = changing.up()
    assert done.status != 0
    assert "changing_ten: " in done.output
    assert "tasks run the new version; " in done.output
    # On a busy machine, Swarm may put every failed task away between two looks.
    reasons = ("task: non-zero exit (3)", "it ended before it was ready")
    assert any(f"its last task failed: {reason}" in done.output for reason in reasons)
    assert "idle fails: no database" in done.output
    assert "the old version runs again" in done.output
    assert "Traceback" not in done.output
    assert wait_for(lambda: len(changing.only("ten", before)) == len(before["ten"]), 30)
    changing.edit("ten", ", FAIL: no database", "")
    changing.up().ok()
    assert "VERSION=2" in changing.lab.on("phone-1", "docker service inspect changing_ten")


def test_the_old_config_and_secret_can_come_back_after_a_failed_update(changing: Changing) -> None:
    def write(content: str) -> None:
        changing.write("page", content)
        changing.write("token", content)

    write("good")
    changing.up().ok()
    write("bad")
    changing.edit("one", "COLOUR", "FAIL: bad page, COLOUR")
    assert "the old version runs again" in changing.up().output
    write("good")
    changing.edit("one", "FAIL: bad page, ", "")
    changing.up().ok()
    listed = changing.lab.on("phone-1", "docker secret ls; docker config ls")
    assert (listed.count("changing_token-"), listed.count("changing_page-")) == (1, 1)


def test_what_was_rolled_back_is_tried_again_by_each_up(changing: Changing) -> None:
    changing.edit("ten", "H: 8", "H: 8, FAIL: gone tomorrow")
    for options in ((), (), ("--refresh",)):
        done = changing.up(*options)
        assert done.status != 0
        assert "idle fails: gone tomorrow" in done.output
        assert "the old version runs again" in done.output
    changing.edit("ten", ", FAIL: gone tomorrow", "")
    changing.up("--refresh").ok()
    changing.lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()


def test_what_somebody_changes_by_hand_is_named_by_a_refresh_and_set_back(
    changing: Changing,
) -> None:
    before = changing.tasks()
    by_hand = "docker service update -d --env-add COLOUR=pink --publish-add 36002:8080 changing_one"
    changing.lab.on("phone-1", by_hand)
    seen = changing.lab.pulumi("refresh", "--yes").ok().output
    assert "changing_one: somebody changed its environment, ports; `up` changes it back" in seen
    assert "~ 1 updated" in changing.up().ok().output
    changing.only("one", before)
    spec = str(deployments.inspected(changing.lab)["service", "changing_one"])
    assert "COLOUR=" in spec
    assert "COLOUR=pink" not in spec
    assert "36002" not in spec
    changing.lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()


def refused(lab: Lab, folder: Path, text: str) -> str:
    """What `up` says of a stack that cannot be, none of which may have been made."""
    (folder / "wrong.yml").write_text(text)
    lab.configure(stacks={"wrong": {"file": str(folder / "wrong.yml")}}, routing="mesh")
    done = lab.up()
    assert done.status != 0
    assert "Traceback" not in done.output
    made = "docker service ls -q -f name=wrong_; docker network ls -q -f name=wrong_"
    assert lab.on("phone-1", made) == ""
    return done.output


def test_what_cannot_run_or_is_not_there_is_reported_before_anything_of_the_stack_is_made(
    swarm: Lab, tiny: TinyImages, tmp_path: Path
) -> None:
    tiny.push("shop/old:1", architecture="arm")
    told = refused(swarm, tmp_path, "services: {web: {image: 'shop/old:1'}}")
    assert "services.web: image shop/old:1 exists for linux/arm only" in told
    assert "phone-1 (x86_64)" in told or "phone-1 (aarch64)" in told
    told = refused(
        swarm,
        tmp_path,
        "services: {web: {image: 'shop/plain:1', secrets: [s]}}\n"
        "secrets: {s: {external: true, name: nothing}}\n",
    )
    assert "stacks.wrong: secrets.s is external, and the swarm has no secret called" in told


UNWELL = """
services:
  web:
    image: shop/plain:1
    healthcheck: {test: [CMD, /idle, unwell], interval: 1s, retries: 2}
    deploy: {placement: {constraints: [node.role == worker]}}
"""


def test_a_health_check_that_fails_is_reported_with_what_it_printed_on_its_phone(
    swarm: Lab, tmp_path: Path
) -> None:
    (tmp_path / "unwell.yml").write_text(UNWELL)
    swarm.configure(stacks={"unwell": {"file": str(tmp_path / "unwell.yml")}}, routing="mesh")
    done = swarm.up()
    assert done.status != 0
    assert "what its health check printed:\n      no database at db:5432" in done.output


ROUTED = """
services:
  web:
    image: shop/plain:1
    ports: ["36010:8080"]
  other:
    image: shop/plain:1
"""


def test_the_routing_of_a_running_lab_can_be_changed_and_changed_back(
    swarm: Lab, tmp_path: Path
) -> None:
    (tmp_path / "routed.yml").write_text(ROUTED)
    for routing, mode, publishing in (
        ("host", "dnsrr", "host"),
        ("mesh", "vip", "ingress"),
        ("host", "dnsrr", "host"),
    ):
        stacks = {"routed": {"file": str(tmp_path / "routed.yml")}}
        swarm.configure(stacks=stacks, routing=routing)
        swarm.up().ok()
        found = deployments.inspected(swarm)
        endpoint = found["service", "routed_web"]["Spec"]["EndpointSpec"]
        assert endpoint["Mode"] == mode
        assert [port["PublishMode"] for port in endpoint["Ports"]] == [publishing]
        assert found["service", "routed_other"]["Spec"]["EndpointSpec"]["Mode"] == mode
        swarm.pulumi("preview", "--refresh", "--expect-no-changes").ok()


MODES = """
services:
  work:
    image: shop/plain:1
    # With this argument it ends well at once.
    command: [{command}]
    deploy: {{mode: {mode}}}
"""


def test_a_service_becomes_global_and_back_and_a_job_becomes_a_service(
    swarm: Lab, tmp_path: Path
) -> None:
    def deploy(mode: str, command: str) -> Run:
        (tmp_path / "modes.yml").write_text(MODES.format(mode=mode, command=command))
        swarm.configure(stacks={"modes": {"file": str(tmp_path / "modes.yml")}}, routing="mesh")
        return swarm.up()

    for mode, kind, command in (
        ("replicated-job", "ReplicatedJob", "health"),
        ("global-job", "GlobalJob", "health"),
        ("replicated", "Replicated", "serve"),
        ("global", "Global", "serve"),
        ("replicated", "Replicated", "serve"),
    ):
        deploy(mode, command).ok()
        spec = deployments.inspected(swarm)["service", "modes_work"]["Spec"]
        assert [*spec["Mode"]] == [kind]
        assert spec["TaskTemplate"]["ContainerSpec"]["Args"] == [command]
        swarm.pulumi("preview", "--refresh", "--expect-no-changes").ok()
    before = tasks_of(swarm, "modes_work")
    assert "give the job another name" in deploy("replicated-job", "health").output
    assert tasks_of(swarm, "modes_work") == before


# Under load

ASKED = """
services:
  web:
    image: shop/web:1
    healthcheck: {test: [CMD, /idle, health], interval: 1s, retries: 3, start_period: 10s}
    deploy:
      replicas: 2
      endpoint_mode: dnsrr
      update_config: {order: start-first}
  asker:
    image: shop/web:1
    environment: {ASK: "http://web:8080/"}
    depends_on: [web]
"""


def counts(lab: Lab) -> tuple[int, int]:
    """How many requests the asker has sent, and how many of them failed."""
    lines = lab.on("phone-1", "docker service logs --raw --tail 200 asked_asker 2>&1")
    told = [line.split() for line in lines.splitlines() if line.startswith("asked ")]
    return (int(told[-1][1]), int(told[-1][3])) if told else (0, 0)


def test_an_image_update_of_two_replicas_is_hardly_noticed_by_who_asks_them(
    swarm: Lab, tiny: TinyImages, tmp_path: Path
) -> None:
    """As ``routing: host`` has it: the name resolves to tasks, and no virtual address helps."""
    tiny.push("shop/web:1", {"VERSION": "1"})
    tiny.push("shop/web:2", {"VERSION": "2"})
    for image in ("shop/web:1", "shop/web:2"):
        text = ASKED.replace("shop/web:1", image, 1)
        (tmp_path / "asked.yml").write_text(text)
        swarm.configure(stacks={"asked": {"file": str(tmp_path / "asked.yml")}}, routing="mesh")
        swarm.up().ok()
        assert wait_for(lambda: counts(swarm)[0] > 100, 60)
    before = counts(swarm)
    assert wait_for(lambda: counts(swarm)[0] > before[0] + 200, 60)
    asked, failed = counts(swarm)
    print(f"{failed} of {asked} requests failed over an update of both replicas")
    # A name that was looked up a moment before its task went is asked in vain; the next one is not.
    assert failed <= asked * 0.05


@pytest.mark.parametrize("order", ["start-first", "stop-first"])
def test_no_request_fails_while_an_update_that_cannot_start_is_rolled_back(
    swarm: Lab, tiny: TinyImages, tmp_path: Path, order: str
) -> None:
    tiny.push("shop/web:1", {"VERSION": "1"})
    asked = ASKED.replace("start-first", order)
    (tmp_path / "asked.yml").write_text(asked)
    swarm.configure(stacks={"asked": {"file": str(tmp_path / "asked.yml")}}, routing="mesh")
    swarm.up().ok()
    assert wait_for(lambda: counts(swarm)[0] > 100, 60)
    before = counts(swarm)
    broken = asked.replace(
        "image: shop/web:1", "image: shop/web:1\n    environment: {FAIL: now}", 1
    )
    (tmp_path / "asked.yml").write_text(broken)
    done = swarm.up()
    assert done.status != 0
    assert "the old version runs again" in done.output
    assert wait_for(lambda: counts(swarm)[0] > before[0] + 200, 60)
    assert counts(swarm)[1] == before[1]
