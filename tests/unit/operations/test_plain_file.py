"""Commands that do not start Pulumi see the settings that Pulumi gives the program."""

import pytest

from cloudlet.operations import plain_file
from components.phones import cleanup
from components.project import selection

PROJECT = """
name: {name}
config:
  routing: host
  ssh: {{type: object, default: {{user: pi, port: 22}}}}
  swarm: {{value: {{heartbeat: 15s}}}}
  cloudlet:domain: {{value: school.internal}}
  other:region: north
  phones: {{type: object, description: declared without a default}}
"""


@pytest.fixture
def lab_file(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    file = tmp_path / "Pulumi.school.yaml"
    file.write_text("config:\n  cloudlet:ssh: {user: teacher}\n")
    return file


def test_the_projects_defaults_count_unless_the_lab_replaces_the_whole_value(lab_file):
    lab_file.with_name("Pulumi.yaml").write_text(PROJECT.format(name="cloudlet"))
    assert plain_file.settings(lab_file) == {
        "routing": "host",
        "ssh": {"user": "teacher"},
        "swarm": {"heartbeat": "15s"},
        "domain": "school.internal",
    }


def test_the_keys_of_a_project_with_another_name_are_not_cloudlets(lab_file):
    lab_file.with_name("Pulumi.yaml").write_text(PROJECT.format(name="garden"))
    assert plain_file.settings(lab_file).keys() == {"ssh", "domain"}


@pytest.mark.parametrize("text", ["config: [", "config: [routing]", "- name"])
def test_a_damaged_project_file_is_left_to_pulumi(lab_file, text):
    lab_file.with_name("Pulumi.yaml").write_text(text)
    assert plain_file.settings(lab_file) is None


def test_a_labs_key_without_the_projects_name_replaces_the_default_too(lab_file):
    lab_file.with_name("Pulumi.yaml").write_text(PROJECT.format(name="cloudlet"))
    lab_file.write_text("config:\n  routing: mesh\n")
    assert plain_file.settings(lab_file)["routing"] == "mesh"


@pytest.mark.parametrize(("own", "words"), [("", ["images"]), ("  cloudlet:cleanup: []\n", [])])
def test_a_removal_follows_the_projects_default_for_cleanup(lab_file, own, words):
    lab_file.with_name("Pulumi.yaml").write_text("name: cloudlet\nconfig: {cleanup: [images]}")
    lab_file.write_text(lab_file.read_text() + own)
    assert cleanup.in_force(["images", "volumes"], "school", "one") == words


def test_the_projects_default_phones_decide_whether_dev_is_simulated(lab_file):
    phones = {"value": {"one": {"address": f"{selection.SIMULATED_NETWORKS[0]}11"}}}
    lab_file.with_name("Pulumi.yaml").write_text(f"name: cloudlet\nconfig: {{phones: {phones}}}")
    lab_file.rename("Pulumi.dev.yaml")
    assert selection.is_simulated("dev")
