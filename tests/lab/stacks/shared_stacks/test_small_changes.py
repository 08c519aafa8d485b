"""A small change of a running stack touches only its service."""

import pytest

from tests.support.lab.edited_stack import EditedStack
from tests.support.lab.shared_lab import change_settings

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("unused_ports")]

STACK = """
x-quick: &quick {monitor: 1s, parallelism: 0}
services:
  image:
    image: shop/plain:1
    deploy: {replicas: 1, update_config: *quick}
  value:
    image: shop/plain:1
    environment: {A: 1, B: 2, C: 3, D: 4, E: 5, F: 6, G: 7, H: 8, I: 9, J: 10}
    deploy: {replicas: 1, update_config: {<<: *quick, order: start-first}}
  secret:
    image: shop/plain:1
    environment: {COLOUR: blue}
    secrets: [token]
    deploy: {replicas: 1, update_config: *quick}
  config:
    image: shop/plain:1
    configs: [page]
    deploy: {update_config: *quick}
  other:
    image: shop/plain:1
secrets: {token: {file: token}}
configs: {page: {file: page}}
"""
SERVICES = ("image", "value", "secret", "config", "other")
SCALED = ("image", "value", "secret")


@pytest.fixture(scope="class")
def stack(own_stack):
    made = EditedStack(own_stack, STACK, token="first", page="first")
    made.up().ok()
    return made


@pytest.fixture(scope="class")
def edited(stack):
    """The tasks before and after an `up` that changes one thing of each service but `other`."""
    before = stack.tasks(*SERVICES)
    stack.edit("image", "shop/plain:1", "shop/plain:2")
    stack.edit("value", "J: 10", "J: 11")
    stack.write(token="second", page="second")
    stack.up().ok()
    return before, stack.tasks(*SERVICES)


class TestSmallChanges:
    def test_scaling_restarts_no_task_and_is_one_change_for_each_service(self, stack):
        before = stack.tasks(*SERVICES)
        for service in SCALED:
            stack.edit(service, "replicas: 1", "replicas: 2")
        assert f"~ {len(SCALED)} updated" in stack.up().ok().output
        for service, tasks in stack.tasks(*SERVICES).items():
            assert before[service] <= tasks
            assert len(tasks) == (2 if service in SCALED else 1)

    @pytest.mark.parametrize("service", ["image", "value", "secret", "config"])
    def test_a_change_replaces_all_tasks_and_keeps_their_number(self, edited, service):
        before, after = edited
        assert len(after[service]) == len(before[service])
        assert not after[service] & before[service]

    def test_a_service_without_a_change_keeps_its_task(self, edited):
        before, after = edited
        assert after["other"] == before["other"]

    def test_the_old_secret_and_config_are_removed(self, stack, edited):
        assert (stack.count("secret", "token"), stack.count("config", "page")) == (1, 1)

    def test_a_refresh_names_a_manual_change_and_up_reverts_only_that(self, lab, stack):
        others = [name for name in SERVICES if name != "secret"]
        before, service = stack.tasks(*others), f"{stack.name}_secret"
        change = "--env-add COLOUR=pink --publish-add mode=host,published=36002,target=8080"
        lab.on("phone-1", f"docker service update -d {change} {service}")
        found = lab.pulumi("refresh", "--yes", "--skip-preview").ok().output
        assert f"{service}: somebody changed its environment, ports; `up` changes it back" in found
        assert "~ 1 updated" in stack.up().ok().output
        assert stack.tasks(*others) == before
        spec = stack.spec("secret")
        assert spec["TaskTemplate"]["ContainerSpec"]["Env"] == ["COLOUR=blue"]
        assert "Ports" not in spec["EndpointSpec"]

    def test_after_all_changes_a_refresh_finds_nothing(self, lab):
        lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()


# With the argument `health`, the program exits with 0 at once.
JOB = "command: [health], deploy: {mode: replicated-job}"
GLOBAL_JOB = "command: [health], deploy: {mode: global-job}"
REPLICATED = "command: [serve], deploy: {mode: replicated}"
GLOBAL = "command: [serve], deploy: {mode: global}"
# The old lines, the new ones, and Swarm's name for the new mode.
MODES = {
    "job": (JOB, JOB, "ReplicatedJob"),
    "to-global-job": (JOB, GLOBAL_JOB, "GlobalJob"),
    "to-service": (GLOBAL_JOB, REPLICATED, "Replicated"),
    "to-global": (REPLICATED, GLOBAL, "Global"),
    "to-replicated": (GLOBAL, REPLICATED, "Replicated"),
}
ROUTED = '\nservices:\n  web: {image: "shop/plain:1", ports: ["36010:8080"]}\n' + "".join(
    f'  {name}: {{image: "shop/plain:1", {old}}}\n' for name, (old, _, _) in MODES.items()
)


@pytest.fixture(scope="class")
def routed(own_stack):
    made = EditedStack(own_stack, ROUTED)
    made.up().ok()
    return made


def endpoints(stack):
    """Returns the modes of a service with a port, of that port, and of a service without one."""
    web, other = (stack.spec(name)["EndpointSpec"] for name in ("web", "to-replicated"))
    return web["Mode"], *(port["PublishMode"] for port in web["Ports"]), other["Mode"]


class TestOtherModesAndRouting:
    def test_the_routing_of_a_running_lab_can_change_together_with_modes(self, lab, routed):
        assert endpoints(routed) == ("dnsrr", "host", "dnsrr")
        for service, (old, new, _) in MODES.items():
            routed.edit(service, old, new)
        change_settings(lab, routing="mesh")
        routed.up().ok()
        assert endpoints(routed) == ("vip", "ingress", "vip")
        lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()

    @pytest.mark.parametrize("service", MODES)
    def test_a_service_or_job_has_its_new_mode(self, routed, service):
        _, lines, mode = MODES[service]
        spec = routed.spec(service)
        assert [*spec["Mode"]] == [mode]
        (argument,) = spec["TaskTemplate"]["ContainerSpec"]["Args"]
        assert f"[{argument}]" in lines

    def test_the_routing_can_change_back(self, lab, routed):
        change_settings(lab, routing="host")
        routed.up().ok()
        assert endpoints(routed) == ("dnsrr", "host", "dnsrr")
        lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()
