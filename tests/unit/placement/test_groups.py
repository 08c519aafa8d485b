"""Which services a compose file ties to the phone of a volume."""

from contextlib import nullcontext

import pytest

from components import compose
from components.placement import diagnostics, groups
from components.placement.constraints import Node
from components.placement.pipeline import Ingress, place
from components.remote.ssh import PhoneError
from components.services import image_volumes

NODES = [Node(name=name, role="worker", labels={"shelf": name}) for name in "abc"]
VOLUMES = """
volumes:
  one: {labels: {key: hidden}}
  two:
  three:
  nas: {driver_opts: {type: nfs4, device: ":/data"}}
  disk: {driver_opts: {type: none, o: bind, device: /mnt/card}}
  slot: {name: "data-{{.Task.Slot}}"}
"""


def stack(ingress=None, **services):
    lines = "".join(f"\n  {name}: {{image: db, {keys}}}" for name, keys in services.items())
    text = f"services:{lines}{VOLUMES}"
    loaded = compose.load(text, source="s.yml", stack="s", variables={}, read=lambda path: path)
    return place({"s": loaded}, ingress or Ingress())["s"]


def test_services_that_volumes_link_are_one_group():
    spec = stack(
        a="volumes: ['one:/d']",
        b="volumes: ['two:/d:ro']",
        c="volumes: ['one:/d', 'two:/e']",
        d="volumes: ['three:/d']",
    )
    found = groups.volume_groups([spec], ["hidden"])
    assert [(each.label, each.users) for each in found] == [
        ("s_one, s_two", "s_a, s_b, s_c"),
        ("s_three", "s_d"),
    ]
    assert "hidden" not in str(found)
    assert not list(diagnostics.warnings(spec, Ingress(), NODES))


@pytest.mark.parametrize(
    ("keys", "warns"),
    [
        ("volumes: [/scratch, 'nas:/d']", False),
        ("volumes: ['one:/d'], deploy: {mode: global}", False),
        ("volumes: ['one:/d'], deploy: {labels: [cloudlet.leaves-volume=yes]}", False),
        (
            "volumes: ['one:/d'], deploy: {replicas: 3, placement: {max_replicas_per_node: 1}}",
            False,
        ),
        ("volumes: ['one:/d'], deploy: {replicas: 2, placement: {max_replicas_per_node: 1}}", True),
        ("volumes: ['/srv:/d']", False),
        ("volumes: ['/srv:/d'], deploy: {replicas: 2}", True),
        ("volumes: ['disk:/d']", True),
        ("volumes: ['slot:/d']", True),
    ],
)
def test_data_without_a_home_gets_a_warning_if_a_task_may_leave_it(keys, warns):
    spec = stack(db=keys)
    assert groups.volume_groups([spec]) == []
    assert (
        any(
            "leaves its data behind" in line
            for line in diagnostics.warnings(spec, Ingress(), NODES)
        )
        is warns
    )


def test_a_remote_volume_does_not_keep_a_service_on_a_hot_phone():
    assert "cloudlet.leaves-volume" in stack(db="volumes: ['nas:/d']").services["db"].labels


def test_services_that_share_a_volume_but_no_phone_are_refused():
    keys = "volumes: ['one:/d'], deploy: {placement: {constraints: [node.labels.shelf == %s]}}"
    (line,) = diagnostics.errors([stack(x=keys % "a", y=keys % "b")], Ingress(), NODES)
    assert "s_x, s_y share s_one, but no phone may run all of them" in line
    assert not list(diagnostics.errors([stack(x=keys % "a", y=keys % "a")], Ingress(), NODES))


@pytest.mark.parametrize(
    ("keys", "is_pinned"),
    [
        ("volumes: ['/srv:/d']", True),
        ("volumes: ['/srv:/d'], deploy: {placement: {constraints: [node.role == worker]}}", True),
        ("volumes: ['/srv:/d'], deploy: {placement: {constraints: [node.hostname == a]}}", False),
        ("volumes: ['/srv:/d'], deploy: {labels: [cloudlet.leaves-volume=yes]}", False),
        ("volumes: ['/srv:/d'], deploy: {mode: global}", False),
        ("volumes: ['/srv:/d:ro']", False),
        ("volumes: ['/var/run/docker.sock:/s']", False),
    ],
)
def test_a_written_bind_mount_pins_a_service_unless_its_file_places_it(keys, is_pinned):
    found = groups.folder_groups([stack(db=keys)])
    assert [(it.users, it.folders) for it in found] == [("s_db", {"/srv": True})] * is_pinned


def test_a_service_with_a_volume_takes_its_bind_mounts_into_that_group():
    spec = stack(db="volumes: ['one:/d', '/srv:/e', '/srv/hidden:/f']")
    (group,) = groups.volume_groups([spec], ["hidden"])
    assert (group.folders, groups.folder_groups([spec])) == ({"/srv": True}, [])


@pytest.mark.parametrize("entry_moves", [False, True])
def test_host_routing_neither_multiplies_nor_moves_a_service_with_a_bind_mount(entry_moves):
    ingress = Ingress(routing="host", entry_phone="a", entry_moves=entry_moves)
    service = stack(ingress, db="volumes: ['/srv:/d'], ports: ['80:80']").services["db"]
    assert (service.mode, service.pinned_folders) == ("replicated", ("/srv",))


@pytest.mark.parametrize(("target", "fails"), [("/var/db/", False), ("/var", True), ("/x", True)])
def test_only_a_mount_of_the_same_folder_covers_the_volume_of_an_image(target, fails):
    spec = {"Name": "s_db", "TaskTemplate": {"ContainerSpec": {"Mounts": [{"Target": target}]}}}
    with pytest.raises(PhoneError, match="keeps data in /var/db,") if fails else nullcontext():
        image_volumes.refuse_unmounted(spec, ["/var/db"])
