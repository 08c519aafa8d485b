"""No kind of service ever has two tasks on its data, without a line about that in its file."""

import pytest

from tests.support.lab import small_swarm, volume_data
from tests.support.lab.harness import wait_for
from tests.support.lab.shared_lab import change_settings
from tests.support.lab.volume_data import assert_whole, pinned, reader, writer, writers

PHONE = "phone-4"
GUARDED = ("plain", "folder", "global", "host", "internal")
# It has switched its guard off, and shows that the drop would start a second writer.
UNGUARDED = "off"
NETWORKS = {"phone": {"external": True, "name": "host"}, "closed": {"internal": True}}
JOB = writer("job", command=["touch", "/data/done"], deploy={"mode": "replicated-job"})


def folder(stack):
    return f"/srv/{stack.name}"


def prepare_writers(lab, stack, **keys_of_plain):
    """Returns a service of each kind, and creates the folder that one mounts."""
    lab.on(PHONE, f"mkdir -p {folder(stack)}")
    there = pinned(PHONE)
    kinds = {
        "plain": keys_of_plain,
        "folder": {"volumes": [f"{folder(stack)}:/data"]},
        "global": {"deploy": there | {"mode": "global"}},
        "host": {"networks": ["phone"]},
        "internal": {"networks": ["closed"]},
        UNGUARDED: {"deploy": there | {"labels": {"cloudlet.one-writer": "false"}}},
    }
    # An unguarded task must have time to start while the old one still writes.
    usual = {"stop_grace_period": "10s", "deploy": there}
    return {kind: writer(kind, **usual | keys) for kind, keys in kinds.items()}


def overlaps(lab, stack):
    """Waits until a new task has replaced each one. Returns the kinds that had two at one time."""
    kinds = (*GUARDED, UNGUARDED)

    def log(kind):
        data = folder(stack) if kind == "folder" else f"{stack.name}_{kind}"
        return writers(lab, PHONE, data)

    def are_replaced():
        running = lab.on(PHONE, "docker ps --format {{.Names}}")
        return all(len(it) > 1 and it[0] not in running for it in map(log, kinds))

    assert wait_for(are_replaced, 120, pause=3), {kind: log(kind) for kind in kinds}
    return [kind for kind in kinds if len(it := log(kind)) != len({*it})]


@pytest.mark.promise("one-writer")
class TestAWifiDrop:
    @pytest.fixture(scope="class")
    @classmethod
    def services(cls, lab, own_stack):
        """``db`` and ``reader`` have no constraint, and the other phones stay free for them."""
        volume_data.plant(lab, PHONE, f"{own_stack.name}_data")
        services = {"db": writer("data"), "reader": reader("data"), "job": JOB}
        services |= prepare_writers(lab, own_stack)
        own_stack.write(volume_data.stack_text(services, NETWORKS))
        lab.up().ok()
        with volume_data.wifi_dropped(lab, PHONE):
            pass
        return services

    def test_the_new_task_waits_for_the_old_one_unless_the_guard_is_off(
        self, lab, own_stack, services
    ):
        assert overlaps(lab, own_stack) == [UNGUARDED]

    def test_the_services_stay_with_their_data(self, lab, own_stack, services):
        volume = f"{own_stack.name}_data"
        assert wait_for(lambda: len(writers(lab, PHONE, volume)) > 1, 90)
        assert volume_data.holders(lab, volume) == [PHONE]
        assert_whole(lab, PHONE, volume)

    def test_a_renamed_service_does_not_start_beside_its_old_self(self, lab, own_stack, services):
        volume = f"{own_stack.name}_data"
        before = writers(lab, PHONE, volume)
        own_stack.write(volume_data.stack_text({"store": writer("data"), "reader": reader("data")}))
        lab.up().ok()
        assert len(writers(lab, PHONE, volume)) > len(before)
        assert_whole(lab, PHONE, volume)


def elect_a_new_leader(lab):
    def leader(*phones):
        ask = "timeout 5 docker node inspect -f '{{.ManagerStatus.Leader}}' self || true"
        return next((one for one in phones if lab.on(one, ask).strip() == "true"), "")

    managers = lab.phones[:3]
    old = leader(*managers)
    lab.lab("kill", old).ok()
    try:
        others = [phone for phone in managers if phone != old]
        assert wait_for(lambda: leader(*others), small_swarm.MISSED_SECONDS, pause=2)
    finally:
        lab.lab("start", old).ok()


@pytest.mark.slow
@pytest.mark.usefixtures("unused_ports")
def test_the_guard_holds_with_the_routing_mesh_and_a_new_leader(lab, own_stack):
    """The new leader must rebuild its list of used ports."""
    phones = lab.value("phones")
    for phone in ("phone-2", "phone-3"):
        phones[phone]["role"] = "manager"
    change_settings(lab, phones=phones, routing="mesh")
    services = prepare_writers(lab, own_stack, ports=["8000:80"])
    own_stack.write(volume_data.stack_text(services, NETWORKS))
    lab.up().ok()
    with volume_data.wifi_dropped(lab, PHONE):
        elect_a_new_leader(lab)
    assert overlaps(lab, own_stack) == [UNGUARDED]
