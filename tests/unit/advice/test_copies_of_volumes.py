"""Follows the advice about where a volume is, and about its set-aside copies."""

import re
from types import SimpleNamespace

import pytest
import yaml

from cloudlet.operations.configuration.remove import remove
from components.placement import diagnostics, writers
from components.placement.constraints import Node
from components.placement.pipeline import Ingress
from components.storage.volumes import anonymous_volumes
from components.storage.volumes.replacing import VolumeReplacement
from tests.support.advised import advised
from tests.support.catalogue_samples import FileLab
from tests.support.scripted_lab import IMAGE, rows_in

pytestmark = pytest.mark.integration


@pytest.fixture
def moved(lab):
    """What `move` has printed. The phone a now serves 8 rows, and b has set 5 aside."""
    printed = lab.type("make move VOLUME=app_data PHONE=a")
    lab.add_rows(3)
    return printed


def copy_in(text):
    return re.search(r"app_data\.moved-[\d-]+", text)[0]


def test_old_data_is_put_back_and_deleted(lab, moved):
    printed = lab.follow(moved, "`` puts it back")
    assert (lab.serves(), lab.all_rows()) == (("a", 5), [5, 5, 8])
    lab.follow(moved, "`` deletes it")
    assert lab.all_rows() == [5, 8]
    lab.follow(printed, "`` puts it back")
    assert (lab.serves(), lab.all_rows()[0]) == (("a", 8), 5)


def test_a_wrong_command_for_a_set_aside_copy_leads_to_the_right_one(lab, moved):
    mistakes = ("move VOLUME={} PHONE=a", "restore FILE={}", "restore VOLUMES={} AT=1h")
    refusals = [lab.refuses(f"make {it.format(copy_in(moved))}") for it in mistakes]
    (line,) = {line for it in refusals for line in advised(it, "``")}
    lab.type(line)
    assert (lab.serves(), lab.all_rows()) == (("a", 5), [5, 5, 8])


def test_a_copy_comes_back_on_a_full_disk(lab, moved):
    lab.machines["a"].has_free(1)
    refusal = lab.refuses(*advised(moved, "`` puts it back"))
    assert copy_in(lab.follow(refusal, "`` lists old copies")) == copy_in(moved)
    lab.follow(refusal, "`` needs no room")
    printed = lab.type("make up")
    assert (lab.serves(), lab.all_rows()) == (("b", 5), [5, 8])
    lab.follow(printed, "If a has the right data, run ``")
    assert lab.serves() == ("a", 8)


def test_data_on_which_the_service_fails_is_taken_back(lab, moved):
    lab.fault = "has failed"
    listed = lab.follow(lab.refuses(*advised(moved, "`` puts it back")), "`` lists the old data")
    lab.follow(listed, "a keeps old data .* `` puts it back")
    assert lab.serves() == ("a", 8)


def test_an_interrupted_restore_is_given_up_or_finished(lab, moved):
    (line,) = advised(moved, "`` puts it back")
    lab.machines["a"].fails = "commit"
    lab.follow(lab.refuses(line), "`` to start them")
    lab.follow(lab.type("make volumes"), "interrupted or still runs; `` deletes it")
    assert (lab.serves(), lab.all_rows()) == (("a", 8), [5, 8])
    lab.machines["a"].fails = "commit"
    assert "Run the same command again" in lab.refuses(line)
    lab.type(line)
    assert (lab.serves(), lab.all_rows()) == (("a", 5), [5, 5, 8])


@pytest.mark.parametrize(("step", "complete"), [("commit", "b"), ("claim", "a")])
def test_an_interrupted_move_is_given_up_or_finished(lab, step, complete):
    line, lab.machines["a"].fails = "make move VOLUME=app_data PHONE=a", step
    lab.follow(lab.refuses(line), "same command again to move, or `` to start")
    assert lab.serves() == (complete, 5)
    lab.add_rows(1)
    lab.type(line)
    assert (lab.serves(), lab.all_rows()[-1]) == (("a", 6), 6)


@pytest.mark.parametrize("edit", ["constraint", "removed phone"])
def test_an_edit_that_would_leave_the_data_behind_is_deployed_after_a_move(lab, edit):
    if edit == "constraint":
        lab.describe(on="a")
    else:
        lab.removed = {"b"}
    lab.follow(lab.refuses("make up"), "move the data with ``, and then run ``", phone="a")
    assert lab.serves() == ("a", 5)


def test_data_leaves_a_drained_phone(lab):
    lab.phones["b"] = {"availability": "drain"}
    lab.follow(lab.type("make up"), "`` moves data and services", phone="a")
    assert lab.serves() == ("a", 5)


def test_volumes_on_two_phones_are_brought_together(lab):
    lab.add_rows(2, "app_files", "a")
    lab.describe("data", "files")
    lab.follow(lab.refuses("make up"), "Bring them together with ``", phone="a")
    lab.type("make up")
    assert (lab.serves(), lab.serves("app_files")) == (("a", 5), ("a", 2))


@pytest.mark.parametrize(("phone", "rows"), [("a", 2), ("b", 3)])
def test_either_of_two_unknown_volumes_can_be_chosen(lab, phone, rows):
    lab.add_rows(2, "app_files", "a")
    lab.add_rows(3, "app_files", "b")
    lab.describe("data", "files")
    lab.follow(lab.refuses("make up"), f"(?=`[^`]*PHONE={phone})`` uses that phone's")
    lab.type("make up")
    assert (lab.serves(), lab.serves("app_files")) == ((phone, 5), (phone, rows))
    assert lab.all_rows()[:2] == [2, 3]


def test_a_lost_volume_gets_its_set_aside_copy(lab, moved):
    lab.lose()
    lab.follow(lab.refuses("make up"), "`` uses that phone's")
    lab.type("make up")
    assert lab.serves() == ("b", 5)


def test_a_lost_volume_starts_empty_and_its_copy_stays(lab, moved):
    lab.lose()
    lab.follow(lab.refuses("make up"), "`` starts with an empty volume")
    lab.type("make up")
    assert (lab.serves(), lab.all_rows()) == (("a", 0), [5])


def test_a_removed_phone_is_put_back(lab):
    lab.off = lab.removed = {"b"}
    assert "put it back, and switch it on" in lab.refuses("make up")
    lab.off = lab.removed = set()
    lab.type("make up")
    assert lab.serves() == ("b", 5)


def test_a_volume_in_use_is_deleted_after_it_has_left_its_file(lab):
    lab.describe("data", "files")
    lab.type("make up")
    lab.add_rows(2, "app_files")
    refusal = lab.refuses(line := "make delete-volume VOLUME=app_files")
    lab.describe("data")
    lab.follow(refusal, "out of its compose file, and run ``", stack="app")
    lab.type(line)
    assert (lab.serves(), lab.all_rows()) == (("b", 5), [5])


def test_two_volumes_of_a_service_are_put_back_together(lab):
    lab.describe("data", "files")
    lab.type("make up")
    lab.add_rows(2, "app_files")
    names = re.findall(r"old data as (\S+);", lab.type("make move VOLUME=app_data PHONE=a"))
    lab.add_rows(1)
    lab.add_rows(1, "app_files")
    assert "write both names" in lab.declines(f"make restore VOLUMES={names[0]}")
    lab.type(f"make restore VOLUMES='{' '.join(names)}'")
    assert (lab.serves(), lab.serves("app_files")) == (("a", 5), ("a", 2))


def test_a_copy_that_two_phones_have_is_named_by_its_phone(lab, moved):
    lab.add_rows(2, copy_in(moved), "a")
    for line in ("make restore VOLUMES={}", f"make cp FROM={{}}:/ TO='{lab.folder}/out'"):
        ambiguous = line.format(copy_in(moved))
        lab.type(f"{ambiguous} {lab.refuses(ambiguous).partition('as in ')[2]}")
    assert (lab.serves(), rows_in(lab.folder / "out")) == (("a", 2), 2)


def test_a_renamed_volume_keeps_its_rows(lab):
    lab.stacks["app"]["services"]["web"]["volumes"] = ["renamed:/data"]
    lab.stacks["app"]["volumes"] = {"renamed": {}}
    (key,) = advised(lab.refuses("make up"), "mount a volume with ``")
    lab.stacks["app"]["volumes"] = {"renamed": yaml.safe_load(key)}
    lab.type("make up")
    assert lab.serves() == ("b", 5)


def test_replicas_with_their_own_volumes_end_on_the_chosen_one(lab):
    """Older releases tied no volume to its phone."""
    lab.describe(replicas=2)
    lab.files().with_name("cloudlet.generation").unlink()
    lab.add_rows(2, phone="a")
    lab.stored, lab.labels = {}, {"app_data": ["a", "b"]}
    (line,) = advised(lab.type("make up"), "one phone's data only, run ``", phone="b")
    assert advised(lab.refuses("make move VOLUME=app_data PHONE=b"), "``", phone="b") == [line]
    lab.type(line)
    lab.type("make up")
    assert (lab.serves(), lab.all_rows()) == (("b", 5), [2, 5])


@pytest.mark.parametrize(
    ("file", "sentence"), [("app.yml", "After ``,"), ("gone.yml", "`` lists them, and")]
)
def test_one_volume_of_a_removed_stack_is_deleted(lab, file, sentence):
    lab.describe("data", "files")
    lab.type("make up")
    lab.add_rows(2, "app_files")
    said, lab.stacks = [], {}
    remove(
        FileLab.at(lab.folder, stacks={"app": {"files": [file]}}), "app", lab.folder, said.append
    )
    lab.follow(said[0], "`` stops its services")
    assert lab.all_rows() == [2, 5]
    lab.follow(said[1], f"{sentence} `` deletes one", volume="app_data")
    assert lab.all_rows() == [2]


def test_unnamed_data_replaces_a_volume_that_had_files(lab):
    lab.add_rows(2, "anonymous", "b")
    said, host = [], lab.hosts["b"]
    aside = VolumeReplacement(
        volume="app_data.moved-20260101-000000", stack="app", host=host, size=1
    )
    data = SimpleNamespace(service="app_web", path="/data", volume="anonymous")
    anonymous_volumes._copy(host, data, aside, said.append)
    lab.follow(said[-1], "`` uses that data")
    assert (lab.serves(), lab.all_rows()[-1]) == (("b", 2), 5)


@pytest.mark.parametrize(
    ("program", "advice"),
    [("tar", "check that the disk or store is not full"), ("ls", "check the phone's disk")],
)
def test_a_copy_comes_back_once_the_disk_works_again(lab, program, advice):
    lab.add_rows(2, name := "app_data.moved-20260101-000000", "b")
    phone = lab.machines["b"].fake
    phone.program(program, '[ "$1" = --version ] && echo GNU')
    line = f"make restore VOLUMES={name}"
    assert advice in lab.refuses(line)
    assert rows_in(lab.files(phone="b")) == 5
    phone.place_of(program).unlink()
    lab.type(line)
    assert (lab.serves(), lab.all_rows()) == (("b", 2), [2, 2, 5])


def warnings_of_writers(lab):
    lab.read_files()
    if refusals := writers.refusals(lab.specs["app"]):
        return "\n".join(refusals)
    lab.type("make up")
    nodes = [Node(name=name, role="manager") for name in lab.hosts]
    own = diagnostics.warnings(lab.specs["app"], Ingress(routing="mesh"), nodes)
    return "\n".join([*own, *diagnostics.writers_across_stacks(lab.specs.values(), nodes)])


@pytest.mark.parametrize(
    ("deploy", "section", "key"),
    [
        ({"replicas": 2}, "", "replicas"),
        ({"replicas": 2}, "placement", "max_replicas_per_node"),
        ({"replicas": 2}, "labels", r"cloudlet\S+"),
    ],
)
def test_each_remedy_for_two_writing_tasks_keeps_the_rows(lab, deploy, section, key):
    lab.describe(**deploy)
    (lab.files() / "rows.db").touch()
    remedies = lab.refuses("make up").partition("That destroys a database")[2]
    edit = yaml.safe_load(re.search(f"{key}: [^ ,;]+", remedies)[0])
    lab.describe(**deploy | ({section: edit} if section else edit))
    assert (warnings_of_writers(lab), rows_in(lab.files(phone="b")), lab.all_rows()) == ("", 5, [5])
    assert bool(lab.specs["app"].services["web"].guard_port) == (section != "labels")


@pytest.mark.parametrize("remedy", ["mount", "label"])
def test_each_remedy_for_two_writing_stacks_keeps_the_rows(lab, remedy):
    web = {"image": f"{IMAGE}:1", "volumes": ["data:/data"]}
    shared = {"data": {"external": True, "name": "app_data"}}
    lab.stacks["viewer"] = {"services": {"web": web}, "volumes": shared}
    found = re.search(r"Add (\S+) to the mount .* write (.*) under", warnings_of_writers(lab))
    if remedy == "mount":
        web["volumes"][0] += found[1]
    else:
        web["deploy"] = {"labels": yaml.safe_load(found[2])}
    assert (warnings_of_writers(lab), lab.serves(), len(lab.tasks)) == ("", ("b", 5), 2)
