"""A program with an Output has the same plan against the last release's state and its commit."""

import pytest

from tests.support.lab.git_commits import commit
from tests.support.lab.old_states import OWN_PROGRAM, SEVENTH
from tests.support.lab.recorded_project import RecordedProject

pytestmark = pytest.mark.slow
ALIAS = 'opts=pulumi.ResourceOptions(aliases=[pulumi.Alias(name="shop")])'
MEMORY = ("shop.yml", "256M", "300M")


def stack(arguments):
    return "__main__.py", 'Stack("shop"', f"Stack({arguments}"


# The edits, and words that the plan must have.
CASES = {
    "image and memory": (
        [MEMORY, ("shop.yml", ":14", ":13"), ("__main__.py", "plum-jam", "plum-pie")],
        ["postgres:13-alpine", "300M", "[new secret]", "older version", "backs up shop_data"],
    ),
    "unknown Output": (
        [MEMORY, ("__main__.py", '"plum-jam"', "pulumi.output.UNKNOWN")],
        ["300M", "[known after up]"],
    ),
    "new name in Docker": ([stack(f'"store", {ALIAS}')], ["leaves its data in shop_data"]),
    "alias": ([MEMORY, stack(f'"web", stack_name="shop", {ALIAS}')], ["300M"]),
    "no alias": ([stack('"web", stack_name="shop"')], ["has a new name or parent"]),
    "network": (
        [("shop.yml", "\nvolumes:", "\nnetworks: {default: {attachable: true}}\nvolumes:")],
        ["stops for a handover", "pause"],
    ),
    "fixed name": ([("shop.yml", "fresh", "stale")], ["has new content"]),
    "job": ([("page.yml", "mode: global", "mode: global-job")], ["into a job"]),
    "address pool": (
        [("Pulumi.dev.yaml", "config:", "config:\n  cloudlet:swarm: {addressPool: 10.9.0.0/16}")],
        ["cannot change in a swarm"],
    ),
}


@pytest.fixture
def project(tmp_path):
    return RecordedProject(tmp_path / "project", SEVENTH, OWN_PROGRAM)


def about_the_shop(plan):
    """Leaves out what the upgrade itself changes on the phone and in cloudlet's own services."""
    lines = [it for it in (*plan["warnings"], *plan["notes"]) if "_db" in it]
    items = [it for it in plan["items"] if it["stack"] in ("shop", "store", "web")]
    # Only a state says which phone has a volume.
    return plan["errors"] or [str(items).replace("on phone-1", "on its phone"), lines]


@pytest.mark.parametrize("case", CASES)
def test_an_edit_has_one_plan(project, case):
    edits, words = CASES[case]
    for edit in edits:
        project.replace(*edit)
    plans = [project.plan(it) for it in ("state", "HEAD")]
    assert about_the_shop(plans[0]) == about_the_shop(plans[1])
    assert [it for it in words if it not in str(about_the_shop(plans[0]))] == []
    assert "plum" not in str(plans)


@pytest.mark.parametrize(
    ("edit", "warnings"),
    [(stack('"store"'), 1), (("__main__.py", 'Stack("shop"', "# "), 1), (MEMORY, 0)],
    ids=["renamed stack", "removed stack", "other edit"],
)
def test_plain_pulumi_names_a_volume_that_an_edit_leaves_behind(project, edit, warnings):
    project.replace(*edit)
    done = project.cloudlet("pulumi", "preview", "--stack", "dev")
    assert done.returncode == 0, done.stdout + done.stderr
    diagnostics = done.stdout.partition("Diagnostics:")[2]
    assert diagnostics.count("shop_data is no longer used; its data stays on phone-1") == warnings


def test_plain_pulumi_names_no_left_volume_if_the_program_fails_before_the_stack(project):
    project.replace("__main__.py", 'Stack("shop"', 'Stakc("shop"')
    done = project.cloudlet("pulumi", "preview", "--stack", "dev")
    assert "NameError" in done.stdout
    assert "no longer used" not in done.stdout


def test_folders_that_git_lacks_count_as_unchanged(project):
    for name in ("../outside", "boxed"):
        (project.folder / name / "data").mkdir(parents=True)
        (project.folder / name / "data/file").write_text("a")
        text = "services: {web: {image: 'busybox:1', volumes: ['./data:/data']}}"
        (project.folder / name / "compose.yaml").write_text(text)
    with project.editing() as lab:
        lab["stacks"]["outside"] = {"compose": "../outside"}
        lab["stacks"]["boxed"] = {"compose": "boxed", "sandbox": True}
    commit(project.folder)
    project.replace(*MEMORY)
    plan = project.plan("HEAD")
    assert [it["name"] for it in plan["items"]] == ["shop", "db"], plan
