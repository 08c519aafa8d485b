"""Two stacks never write to the same files without a word, under ``file:`` and ``compose:``."""

import pytest

from cloudlet.operations.configuration.add import add
from cloudlet.operations.errors import OperationError
from components.compose import ComposeError
from tests.support.catalogue_samples import FileLab

FIXED = "{name: notes}"
EXTERNAL = "{name: notes, external: true}"
NFS = "{name: notes, driver_opts: {type: nfs, device: ':/notes'}}"


def app(volume=FIXED, mount="data:/d", key="data", deploy="{}"):
    service = f"{{image: db, volumes: ['{mount}'], deploy: {deploy}}}"
    return f"services: {{db: {service}}}\nvolumes: {{{key}: {volume}}}\n"


def write(root, name, text):
    (root / name).mkdir()
    (root / name / "compose.yaml").write_text(text)


def lab_of(root, kind, **files):
    for name, text in files.items():
        write(root, name, text)
    return FileLab.at(root, stacks={name: {kind: f"{name}/compose.yaml"} for name in files})


def problems(lab):
    with pytest.raises(ComposeError) as error:
        lab.stacks()
    return list(error.value.problems)


def writers(lab):
    return [line for line in lab.stacks().warnings if "at the same time" in line]


@pytest.fixture(params=["file", "compose"])
def kind(request):
    return request.param


def test_two_stacks_that_define_and_write_one_volume_are_refused(tmp_path, kind):
    lab = lab_of(tmp_path, kind, a=app(), b=app(key="files", mount="files:/d"))
    assert problems(lab) == [
        "stacks.b: volumes.files and volumes.data of the stack a are the same volume, notes, and "
        "both stacks write to it. That destroys a database. In the stack b, write a different name "
        "under volumes.files; or, if the stacks should share the files, add external: true there"
    ]


@pytest.mark.parametrize(
    "volume",
    [
        "{name: 'notes-{{.Task.Slot}}'}",
        "{name: notes, driver: local}",
        "{name: notes, driver_opts: {type: ext4, device: /dev/sda1}}",
    ],
)
def test_every_kind_of_local_volume_is_refused(tmp_path, volume):
    (line,) = problems(lab_of(tmp_path, "file", a=app(volume), b=app(volume)))
    assert "are the same volume" in line


def test_a_remote_volume_cannot_have_the_name_of_a_local_one(tmp_path):
    (line,) = problems(lab_of(tmp_path, "file", a=app(), b=app(NFS)))
    assert "are the same volume" in line


@pytest.mark.parametrize("fixed", ["a", "z"])
def test_a_fixed_name_must_yield_to_the_name_that_a_different_stack_derives(tmp_path, kind, fixed):
    files = dict(sorted({"m": app("{}"), fixed: app("{name: m_data}")}.items()))
    (line,) = problems(lab_of(tmp_path, kind, **files))
    assert line.startswith(f"stacks.{fixed}: volumes.data and volumes.data of the stack m are")
    assert f"In the stack {fixed}, write a different name" in line


def test_a_fixed_name_with_the_stacks_own_prefix_is_refused_once(tmp_path, kind):
    lab = lab_of(tmp_path, kind, a=app("{name: a_b_data}"), a_b=app("{}"))
    (line,) = problems(lab)
    assert line.startswith("stacks.a: volumes.data and volumes.data of the stack a_b are")


def test_a_fixed_name_cannot_take_the_volume_of_a_data_folder(tmp_path):
    lab = lab_of(tmp_path, "compose", a=app("{name: b_dir-data}"), b=app("{}", "./data:/d"))
    (line,) = problems(lab)
    assert line.startswith("stacks.a: volumes.data and volumes.dir-data of the stack b are")


@pytest.mark.parametrize(
    ("first", "second"),
    [
        (app(), app(mount="data:/d:ro")),
        (app(), app(EXTERNAL, "data:/d:ro")),
        (app(), app("{name: other}")),
        (app(NFS), app(NFS)),
        (app(NFS), app(EXTERNAL)),
        (app("{name: '{{.Service.Name}}-data'}"),) * 2,
        (app("{name: notes, driver_opts: {type: tmpfs, device: tmpfs}}"),) * 2,
        (app("{}", "/var/run/docker.sock:/var/run/docker.sock"),) * 2,
        (app(), app(EXTERNAL, deploy="{labels: {cloudlet.one-writer: 'false'}}")),
    ],
    ids=["ro", "external ro", "two", "nfs", "external nfs", "template", "tmpfs", "socket", "label"],
)
def test_what_is_harmless_or_meant_passes_without_a_warning(tmp_path, kind, first, second):
    assert writers(lab_of(tmp_path, kind, a=first, b=second)) == []


@pytest.mark.parametrize("first", [FIXED, EXTERNAL])
def test_a_writer_of_an_external_volume_gets_a_warning(tmp_path, kind, first):
    mine, theirs = writers(lab_of(tmp_path, kind, a=app(first), b=app(EXTERNAL)))
    assert mine.startswith("stacks.a: services.db: this service and b_db can write to notes")
    assert theirs == (
        "stacks.b: services.db: this service and a_db can write to notes at the same time. That "
        "destroys a database. Add :ro to the mount of a service that only reads; or, if a service "
        'is made for this, write cloudlet.one-writer: "false" under its deploy.labels'
    )


def test_two_writers_of_a_phones_folder_get_a_warning_unless_their_phones_differ(tmp_path):
    def on(phone):
        constraint = f"node.labels.cloudlet.phone == {phone}"
        return app("{}", "/srv/notes:/d", deploy=f"{{placement: {{constraints: [{constraint}]}}}}")

    lines = writers(lab_of(tmp_path, "file", a=on("phone-1"), b=on("phone-1"), c=on("phone-2")))
    assert [line.partition(" at the same")[0] for line in lines] == [
        "stacks.a: services.db: this service and b_db can write to /srv/notes",
        "stacks.b: services.db: this service and a_db can write to /srv/notes",
    ]


def test_add_refuses_a_second_copy_of_a_folder_and_its_advice_works(tmp_path):
    lab, printed = lab_of(tmp_path, "compose", notes=app()), []
    before = lab.file.read_text()
    write(tmp_path, "copy", app())
    with pytest.raises(OperationError, match="are the same volume, notes"):
        add(lab, [tmp_path / "copy"], "", tmp_path, printed.append)
    assert lab.file.read_text() == before
    (tmp_path / "copy" / "compose.yaml").write_text(app(EXTERNAL))
    add(lab, [tmp_path / "copy"], "", tmp_path, printed.append)
    assert "warning: stacks.copy: services.db: this service and notes_db" in "\n".join(printed)
