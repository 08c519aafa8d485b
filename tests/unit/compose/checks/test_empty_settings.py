"""No unset variable decides what runs, where its data is, or who reaches it."""

import pytest

from components.compose import ComposeError
from components.storage.folders.app_folder import AppFolder
from components.storage.folders.stack_source import StackSource

pytestmark = pytest.mark.parametrize("as_compose", [False, True])


def load(folder, as_compose, web, more="", **variables):
    image = "" if web.startswith("image") else "image: web, "
    (file := folder / "compose.yaml").write_text(f"services:\n  web: {{{image}{web}}}\n{more}")
    return StackSource(
        name="notes",
        files=[file],
        as_compose=as_compose,
        variables=variables,
        origins={},
        folder=AppFolder(folder, folder),
        root=folder,
    ).load(builds=False)


@pytest.mark.parametrize(
    ("web", "more"),
    [
        ('image: "postgres${X}"', ""),
        ('image: "${X}notes:1"', ""),
        ('ports: ["${X}:5432:5432"]', ""),
        ('ports: ["${X}:5432"]', ""),
        ('ports: [{target: 80, published: 80, host_ip: "${X}"}]', ""),
        ('volumes: ["${X}/db:/data"]', ""),
        ('volumes: [{type: volume, source: "${X}", target: /data}]', ""),
        ('volumes: ["data:/data"]', 'volumes: {data: {name: "notes${X}"}}'),
        ('volumes: ["data:/data"]', 'volumes: {data: {driver_opts: {device: ":/nas/${X}"}}}'),
        ('user: "${X}"', ""),
        ('network_mode: "${X}"', ""),
    ],
)
def test_it_is_refused_unless_the_user_has_written_an_empty_value(tmp_path, as_compose, web, more):
    with pytest.raises(ComposeError, match="variable X is not defined") as refused:
        load(tmp_path, as_compose, web, more)
    assert len(refused.value.problems) == 1
    load(tmp_path, as_compose, web, more, X="")
    load(tmp_path, as_compose, web.replace("{X}", "{X:-}"), more.replace("{X}", "{X:-}"))


def test_a_value_that_it_makes_invalid_has_one_error(tmp_path, as_compose):
    with pytest.raises(ComposeError) as refused:
        load(tmp_path, as_compose, 'image: "web:${X}"')
    assert len(refused.value.problems) == 1


def test_a_whole_option_of_a_volume_may_be_empty(tmp_path, as_compose):
    more = 'volumes: {data: {driver_opts: {type: "${X}", o: "${X}", device: "${X}"}}}'
    load(tmp_path, as_compose, 'volumes: ["data:/data"]', more)


def test_elsewhere_it_is_empty(tmp_path, as_compose):
    spec = load(tmp_path, as_compose, 'environment: {image: "${X}"}, labels: {user: "${X}"}')
    assert spec.unset_variables == ("X",)


DATA = "volumes: {data: {}}"


@pytest.mark.parametrize(
    ("mount", "variables"),
    [
        ('"${X}/data:/data"', {}),
        ('"${X}./data:/data"', {}),
        ('"${X}other:/data"', {}),
        ('"data:/data${X}"', {}),
        ('"${X}data:/srv/${X}data"', {}),
        ('"${X}data:/data:rw${X}"', {}),
        ('{type: volume, source: "${X}data", target: "/data${X}"}', {}),
        ('{type: volume, source: data, target: /data, volume: {subpath: "a${X}"}}', {}),
        ('{type: bind, source: "${X}data", target: /data}', {}),
        ('"${VOLUME_PATH}data:/data"', {"VOLUME_PTH": "/mnt/"}),
    ],
)
def test_it_chooses_no_folder_target_or_option_of_a_mount(tmp_path, as_compose, mount, variables):
    with pytest.raises(ComposeError, match=r"variable \w+ is not defined|is on your computer"):
        load(tmp_path, as_compose, f"volumes: [{mount}]", DATA, **variables)


@pytest.mark.parametrize(
    "mount",
    [
        '"${X}data:/data"',
        '"${X}data${Y}:${TARGET:-/data}:ro"',
        '{type: volume, source: "${X}data", target: /data}',
    ],
)
def test_a_mount_of_a_declared_volume_is_accepted(tmp_path, as_compose, mount):
    (mounted,) = load(tmp_path, as_compose, f"volumes: [{mount}]", DATA).services["web"].mounts
    assert (mounted.type, mounted.source, mounted.target) == ("volume", "notes_data", "/data")
