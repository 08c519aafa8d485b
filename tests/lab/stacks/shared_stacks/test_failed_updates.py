"""Updates that fail, are tried again, and are corrected, while clients send requests."""

import pytest

from tests.support.lab import compose_apps, compose_runs, deployments
from tests.support.lab.compose_runs import App, stays
from tests.support.lab.edited_stack import EditedStack, report
from tests.support.lab.harness import wait_for
from tests.support.lab.small_apps import check, migrating

pytestmark = pytest.mark.slow

# With `routing: host`, a name resolves to the tasks, and no virtual address hides their changes.
STACK = """
services:
  release:
    image: shop/plain:1
    environment: {VERSION: "1"}
  files:
    image: shop/plain:1
    environment: {VERSION: "1"}
    secrets: [token]
    configs: [page]
  start-first:
    image: shop/web:1
    environment: {NAME: web}
    healthcheck: &check {test: [CMD, /idle, health], interval: 2s, retries: 3, start_period: 10s}
    deploy: {replicas: 2, update_config: {order: start-first}}
  stop-first:
    image: shop/web:1
    environment: {NAME: web}
    healthcheck: *check
    deploy: {replicas: 2, update_config: {order: stop-first}}
  start-first-client:
    image: shop/web:1
    environment: {ASK: "http://start-first:8080/"}
    depends_on: [start-first]
  stop-first-client:
    image: shop/web:1
    environment: {ASK: "http://stop-first:8080/"}
    depends_on: [stop-first]
secrets: {token: {file: token}}
configs: {page: {file: page}}
"""
ORDERS = ("start-first", "stop-first")
# Docker runs the first health check. The second needs the service's name, so `up` runs it.
HOSTS = {"plain": "127.0.0.1", "named": "web"}


def servers(version):
    script = f"see {version}; echo this is {version}; [ {version} = broken ] || serve"
    return {
        name: App({"web": stays(script, healthcheck=check(f"wget -qO- http://{host}/"))}, [])
        for name, host in HOSTS.items()
    }


def requests(stack, order):
    """Returns how many requests the service's client has sent, and how many of them failed."""
    log = f"docker service logs --raw --tail 200 {stack.name}_{order}-client 2>&1"
    lines = [it.split() for it in stack.lab.on("phone-1", log).splitlines() if it[:6] == "asked "]
    return (int(lines[-1][1]), int(lines[-1][3])) if lines else (0, 0)


def requests_since(stack, order, before):
    """Like `requests`, from ``before`` until the client's next line."""
    now = requests(stack, order)
    assert wait_for(lambda: requests(stack, order)[0] > now[0], 60)
    sent, failed = requests(stack, order)
    assert sent - before[0] > 200
    return sent - before[0], failed - before[1]


@pytest.fixture(scope="class")
def stack(lab, own_stack):
    tiny = deployments.tiny_images()
    for version in "12":
        tiny.push(f"shop/web:{version}", {"VERSION": version})
    compose_apps.add(own_stack, servers("good") | {"notes": migrating(1)})
    made = EditedStack(own_stack, STACK, token="good", page="good")
    made.up().ok()
    assert wait_for(lambda: all(requests(made, order)[0] for order in ORDERS), 60)
    return made


@pytest.fixture(scope="class")
def before(stack):
    return {order: requests(stack, order) for order in ORDERS}


@pytest.fixture(scope="class")
def failed(lab, stack, before):
    """The first `up` with all mistakes."""
    stack.edit("release", 'VERSION: "1"', 'VERSION: "2", FAIL: no database')
    stack.edit("files", "VERSION", "FAIL: bad page, VERSION")
    stack.write(token="bad", page="bad")
    for order in ORDERS:
        stack.edit(order, "NAME: web", "NAME: web, FAIL: now")
    compose_runs.prepare(lab, servers("broken") | {"notes": migrating(2, status=3)})
    with pytest.MonkeyPatch.context() as patch:
        patch.setitem(lab.environment, "CLOUDLET_ROLLOUT_TIMEOUT", "20")
        done = stack.up("--continue-on-error")
    assert done.status != 0
    for order in ORDERS:
        stack.edit(order, ", FAIL: now", "")
    compose_runs.prepare(lab, servers("good"))
    return done


@pytest.fixture(scope="class")
def corrected(lab, stack, failed):
    """Returns the client's counts before the `up` without mistakes, which also changes an image."""
    stack.edit("release", ", FAIL: no database", "")
    stack.edit("files", "FAIL: bad page, ", "")
    stack.write(token="good", page="good")
    stack.edit("start-first", "shop/web:1", "shop/web:2")
    compose_runs.prepare(lab, {"notes": migrating(3)})
    counts = requests(stack, "start-first")
    stack.up().ok()
    return counts


class TestFailedUpdates:
    @pytest.mark.parametrize("order", ORDERS)
    def test_no_request_fails_while_an_update_that_cannot_start_is_rolled_back(
        self, stack, before, failed, order
    ):
        assert "the old version runs again" in report(failed, f"{stack.name}_{order}")
        assert requests_since(stack, order, before[order])[1] == 0

    @pytest.mark.parametrize("name", HOSTS)
    def test_a_server_that_never_becomes_healthy_fails_with_its_log_and_is_rolled_back(
        self, lab, stack, failed, name
    ):
        error = report(failed, f"{stack.name}-{name}_web")
        for words in ("0 of 1 tasks run", "Connection refused", "this is broken"):
            assert words in error
        assert "the old version runs again" in error
        assert compose_runs.seen(lab)[name] == ["broken", "good", "good"]

    @pytest.mark.parametrize("options", [(), ("--refresh",)], ids=["up", "refresh up"])
    def test_each_up_tries_again_what_was_rolled_back(self, stack, failed, options):
        done = stack.up("--continue-on-error", *options)
        assert done.status != 0
        for service, reason in (("release", "no database"), ("files", "bad page")):
            error = report(done, f"{stack.name}_{service}")
            assert f"idle fails: {reason}" in error
            assert "the old version runs again" in error
        assert "step 2" in done.output

    def test_a_failed_migration_runs_once_in_each_up_and_the_old_one_never_again(self, lab):
        assert compose_runs.seen(lab)["notes"] == ["migrate 1", *["migrate 2"] * 3, "web 1"]

    def test_a_new_image_for_two_replicas_fails_few_requests(self, stack, corrected):
        sent, failed = requests_since(stack, "start-first", corrected)
        print(f"{failed} of {sent} requests failed during an update of both replicas")
        # A request fails if its task stops just after the lookup of the name.
        assert failed <= sent * 0.05

    def test_the_corrected_versions_run(self, lab, stack, corrected):
        assert stack.spec("release")["TaskTemplate"]["ContainerSpec"]["Env"] == ["VERSION=2"]
        assert compose_runs.seen(lab)["notes"][4:] == ["migrate 3", "web 1", "web 3"]

    def test_the_old_config_and_secret_can_come_back(self, stack, corrected):
        assert (stack.count("secret", "token"), stack.count("config", "page")) == (1, 1)

    def test_a_refresh_then_finds_nothing(self, lab, corrected):
        lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()
