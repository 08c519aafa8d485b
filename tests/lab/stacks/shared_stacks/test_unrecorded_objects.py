"""One `up` repairs a lab whose state and swarm have different objects, as after a kill."""

import json
import os
import shlex
import signal
import subprocess

import pytest

from components.compose.identifiers import NAMESPACE_LABEL
from tests.support.lab.harness import Run
from tests.support.lab.shared_lab import OwnStack, change_settings

pytestmark = pytest.mark.slow

MANAGER = "phone-1"
KINDS = ("service", "network", "secret", "config")
STACK = """
x-idle: &idle {image: "busybox:1", init: true, command: sleep 1d}
services:
  db: {<<: *idle, networks: [back], secrets: [key], configs: [page]}
networks:
  back: {ipam: {config: [{subnet: 10.77.1.0/24}]}}
secrets:
  key: {file: key.txt}
configs:
  page: {content: one}
"""
ADMIN = "admin: {<<: *idle, command: httpd -f, networks: [back], ports: ['18134:80']}"
WITH_ADMIN = STACK.replace("services:\n", f"services:\n  {ADMIN}\n")
WITH_BLOG = (
    STACK.replace(
        "services:\n",
        "services:\n  blog: {<<: *idle, networks: [side], secrets: [token], configs: [post]}\n",
    )
    .replace("\nnetworks:\n", "\nnetworks:\n  side: {}\n")
    .replace("\nsecrets:\n", "\nsecrets:\n  token: {file: key.txt}\n")
    .replace("\nconfigs:\n", "\nconfigs:\n  post: {content: two}\n")
)
DELETED = (":Service", ":Network", ":Secret", ":ServiceConfig", ":TakenOver")


class Shop:
    """A stack in the lab, deployed with cloudlet's `pulumi`, or else with plain `pulumi`."""

    def __init__(self, lab, is_plain):
        self.lab, self._is_plain = lab, is_plain
        self.own = OwnStack(lab)
        self.name = self.own.name
        (lab.folder / "key.txt").write_text("one")

    def up(self, text, *options):
        self.own.write(text)
        return self.pulumi("up", "--yes", "--skip-preview", *options)

    def pulumi(self, *arguments):
        process = self.lab.start(self._command(*arguments), stdin=subprocess.DEVNULL)
        output, _ = process.communicate(timeout=self.lab.seconds)
        return Run(status=process.returncode, output=output, seconds=0)

    def kill_up(self, text, until):
        """Kills an `up` as soon as the shell command ``until`` succeeds on the manager."""
        self.own.write(text)
        command = self._command("up", "--yes", "--skip-preview")
        with self.lab.start(command, stdin=subprocess.DEVNULL) as process:
            try:
                self.lab.on(MANAGER, f"timeout 50 sh -c 'until {until}; do sleep 0.05; done'")
            finally:
                os.killpg(process.pid, signal.SIGKILL)
        if self._is_plain:
            self.pulumi("cancel", "--yes").ok()

    def objects(self):
        """Returns the id of each object with the stack's label, by its name without the stack."""
        wanted = (
            f"--filter label={NAMESPACE_LABEL}={self.name} --format '{{{{.Name}}}} {{{{.ID}}}}'"
        )
        listed = self.lab.on(MANAGER, "; ".join(f"docker {kind} ls {wanted}" for kind in KINDS))
        return dict(line.removeprefix(f"{self.name}_").split() for line in listed.splitlines())

    def names(self):
        return sorted(name.partition("-")[0] for name in self.objects())

    def task(self, service):
        ps = f"docker service ps -q -f desired-state=running {self.name}_{service}"
        return self.lab.on(MANAGER, ps).split()

    def state(self):
        return json.loads(self.lab.export())

    def set_state(self, state):
        file = self.lab.folder / "edited-state.json"
        file.write_text(json.dumps(state))
        self.lab.pulumi("stack", "import", "--file", str(file)).ok()

    def recorded(self):
        resources = self.state()["deployment"]["resources"]
        return {one.get("inputs", {}).get("name") for one in resources if one.get("id")}

    def drop_from_state(self):
        """Does what a refresh does after the provider's reads of all three objects have failed."""
        state = self.state()
        resources = state["deployment"]["resources"]
        names = {f"{self.name}_{name}" for name in self.objects() if name != "db"}
        gone = {one["urn"] for one in resources if one.get("inputs", {}).get("name") in names}
        assert len(gone) == 3
        resources[:] = [one for one in resources if one["urn"] not in gone]
        for one in resources:
            for urns in (one.get("dependencies"), *one.get("propertyDependencies", {}).values()):
                if urns:
                    urns[:] = [urn for urn in urns if urn not in gone]
        self.set_state(state)

    def lose_deletions(self, text):
        """Deploys ``text``, and leaves the state as a kill during the deletions would: it keeps
        the deleted objects, but not their rollouts."""
        before = self.state()["deployment"]["resources"]
        self.up(text).ok()
        state = self.state()
        resources = state["deployment"]["resources"]
        urns = {one["urn"] for one in resources}
        kept = [one for one in before if one["urn"] not in urns and "Rollout" not in one["type"]]
        assert len([one for one in kept if one["type"].endswith(DELETED)]) == 4
        resources += kept
        self.set_state(state)

    def _command(self, *arguments):
        if not self._is_plain:
            return self.lab.pulumi_command(*arguments)
        line = f'eval "$({shlex.join(self.lab.command("env"))})"; exec pulumi "$@"'
        file = [] if arguments[0] == "cancel" else ["--config-file", str(self.lab.config)]
        options = ["--stack", self.lab.stack, "--non-interactive", *file]
        return ["sh", "-c", line, "sh", *arguments, *options]


@pytest.fixture(scope="class", params=["cloudlet", "plain"])
def shop(request, lab):
    made = Shop(lab, is_plain=request.param == "plain")
    made.up(STACK).ok()
    # Portainer's stacks have this label, too.
    label = f"--label {NAMESPACE_LABEL}={made.name}"
    lab.on(
        MANAGER,
        f"docker network create -d overlay {label} {made.name}_hand; docker service create -d "
        f"--replicas 0 {label} --name {made.name}_byhand busybox:1",
    )
    yield made
    lab.on(MANAGER, f"docker service rm {made.name}_byhand; docker network rm {made.name}_hand")


USUAL = ["back", "byhand", "db", "hand", "key", "page"]


class TestUnrecordedObjects:
    def test_a_service_whose_up_was_killed_is_removed_after_a_revert(self, shop):
        started = f"docker service ps -q {shop.name}_admin 2>/dev/null | grep -q ."
        shop.kill_up(WITH_ADMIN, until=started)
        assert f"{shop.name}_admin" not in shop.recorded()
        assert f"removed the service {shop.name}_admin" in shop.up(STACK).ok().output
        assert shop.names() == USUAL
        shop.up(STACK, "--expect-no-changes").ok()

    def test_it_is_adopted_if_the_files_still_have_it(self, shop):
        started = f"docker service ps -q {shop.name}_admin 2>/dev/null | grep -q ."
        shop.kill_up(WITH_ADMIN, until=started)
        before = shop.objects()
        assert f"adopting the service {shop.name}_admin" in shop.up(WITH_ADMIN).ok().output
        assert shop.objects() == before
        assert len(shop.task("admin")) == 1
        shop.up(STACK).ok()
        assert shop.names() == USUAL

    def test_a_network_whose_handover_was_killed_gives_its_subnet_back(self, shop):
        made = f"docker network ls | grep -q {shop.name}_inner"
        shop.kill_up(STACK.replace("back", "inner"), until=made)
        assert f"{shop.name}_inner" not in shop.recorded()
        output = shop.up(STACK).ok().output
        assert f"removed the network {shop.name}_inner" in output
        assert "restore" not in output
        assert shop.names() == USUAL
        assert len(shop.task("db")) == 1
        shop.up(STACK, "--expect-no-changes").ok()

    def test_an_update_whose_up_was_killed_is_undone_after_a_revert(self, shop):
        inspect = f"docker service inspect --pretty {shop.name}_db"
        shop.kill_up(STACK.replace("sleep 1d", "sleep 2d"), until=f'{inspect} | grep -q "sleep 2d"')
        shop.up(STACK).ok()
        assert "sleep 1d" in shop.lab.on(MANAGER, inspect)
        shop.up(STACK, "--expect-no-changes").ok()

    def test_what_a_killed_up_has_deleted_is_forgotten(self, shop):
        shop.up(WITH_BLOG).ok()
        shop.lose_deletions(STACK)
        shop.up(STACK).ok()
        assert shop.names() == USUAL
        assert f"{shop.name}_blog" not in shop.recorded()
        shop.up(STACK, "--expect-no-changes").ok()

    def test_what_a_killed_up_has_deleted_returns_with_each_revert(self, shop):
        shop.up(WITH_BLOG).ok()
        task = shop.task("db")
        # The second time, the objects have a different type of resource.
        for _ in range(2):
            shop.lose_deletions(STACK)
            assert f"the service {shop.name}_blog is gone" in shop.up(WITH_BLOG).ok().output
            assert shop.names() == sorted([*USUAL, "blog", "post", "side", "token"])
            assert len(shop.task("blog")) == 1
            shop.up(WITH_BLOG, "--expect-no-changes").ok()
        shop.up(STACK).ok()
        assert (shop.names(), shop.task("db")) == (USUAL, task)

    def test_a_service_that_waited_for_a_failed_one_leaves_with_it(self, shop):
        failing = "first: {<<: *idle, command: 'false'}\n  second: {<<: *idle, depends_on: [first]}"
        assert shop.up(STACK.replace("services:\n", f"services:\n  {failing}\n")).status
        assert f"{shop.name}_second" in shop.recorded()
        shop.up(STACK).ok()
        assert shop.names() == USUAL
        shop.up(STACK, "--expect-no-changes").ok()

    def test_objects_that_a_refresh_has_dropped_are_adopted_without_a_restart(self, shop):
        before = shop.objects(), shop.task("db")
        shop.drop_from_state()
        assert shop.up(STACK).ok().output.count("which Pulumi's state lacks") >= 3
        assert (shop.objects(), shop.task("db")) == before
        shop.up(STACK, "--expect-no-changes").ok()

    def test_an_adopted_network_and_config_can_be_edited(self, shop):
        before = shop.objects()
        shop.up(STACK.replace("10.77.1.", "10.77.2.").replace("content: one", "content: two")).ok()
        assert shop.names() == USUAL
        assert len({*shop.objects().values()} - {*before.values()}) == 2

    def test_dropped_objects_make_way_for_edited_ones(self, shop):
        shop.drop_from_state()
        before = shop.objects()
        shop.up(STACK).ok()
        assert shop.names() == USUAL
        assert len({*shop.objects().values()} - {*before.values()}) == 2

    def test_dropped_objects_are_removed_with_their_last_user(self, shop):
        shop.drop_from_state()
        bare = "services: {web: {image: 'busybox:1', init: true, command: sleep 1d}}"
        shop.up(bare).ok()
        assert shop.names() == ["byhand", "default", "hand", "web"]
        shop.up(bare, "--expect-no-changes").ok()

    def test_a_name_that_somebody_else_has_taken_is_refused(self, shop):
        lab, name = shop.lab, f"{shop.name}_admin"
        lab.on(MANAGER, f"docker service create -d --replicas 0 --name {name} busybox:1")
        inspect = f"docker service inspect {name} --format '{{{{json .Spec}}}}'"
        before = lab.on(MANAGER, inspect)
        run = shop.up(WITH_ADMIN)
        assert run.status
        assert f"the swarm has a service {name} that this stack did not make" in run.output
        assert lab.on(MANAGER, inspect) == before
        shop.up(STACK).ok()
        assert lab.on(MANAGER, inspect) == before
        lab.on(MANAGER, f"docker service rm {name}")

    def test_a_killed_up_leaves_nothing_of_a_stack_that_is_then_removed(self, shop):
        started = f"docker service ps -q {shop.name}_admin 2>/dev/null | grep -q ."
        shop.kill_up(WITH_ADMIN, until=started)
        change_settings(shop.lab, stacks=None)
        shop.pulumi("up", "--yes", "--skip-preview").ok()
        assert shop.names() == ["byhand", "hand"]
