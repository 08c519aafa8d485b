"""A lab follows its git repository, as docs/guides/deploy-from-git.md says.

Each test leaves all applications running, so any of them can run alone.
"""

import json
import sys

import pytest
import yaml

from tests.lab.support import small_swarm
from tests.lab.support.following import APPS, GUIDE, FollowedLab
from tests.lab.support.harness import wait_for

pytestmark = [pytest.mark.slow, pytest.mark.phones(1)]


@pytest.fixture(scope="module")
def site(lab):
    made = FollowedLab(lab)
    assert "is deployed" in made.first_round.ok().output
    return made


@pytest.mark.promise("follow")
def test_a_merge_keeps_the_good_tag_and_rolls_the_crashing_one_back(lab, site):
    old = site.version("wiki")
    site.write("wiki", site.release("wiki", crashes=True))
    site.write("blog", good := site.release("blog"))
    site.push()
    assert site.round().status == 1
    site.assert_serves("wiki", old)
    site.assert_serves("blog", good)
    assert ("update-failed", "wiki") in site.problems()

    tasks = lab.tasks()
    assert "Updating (school)" not in site.round().output
    site.push()
    skipped = site.round()
    assert (skipped.status, "is not tried again" in skipped.output) == (1, True)
    assert lab.tasks() == tasks

    site.write("wiki", old)
    site.push()
    site.round().ok()
    assert (site.problems(), lab.tasks()) == (set(), tasks)


def test_a_reverted_tag_never_starts_on_migrated_data(lab, site):
    site.write("notes", new := site.release("notes"))
    commit = site.push()
    site.round().ok()
    tasks = lab.tasks()
    site.revert(commit)
    refused = site.round()
    assert (refused.status, lab.tasks()) == (1, tasks)
    assert "cloudlet update notes --undo" in refused.output
    site.assert_serves("notes", new)
    site.write("notes", new)
    site.push()
    site.round().ok()


def test_risky_commits_are_refused_and_change_nothing(lab, site):
    def assert_refused(reason, command):
        commit = site.push()
        refused = site.round()
        assert (refused.status, lab.tasks()) == (1, tasks)
        assert reason in refused.output
        assert f"`cloudlet {command} --stack school`" in refused.output
        return commit

    def rename_phone(settings):
        phones = settings["cloudlet:phones"]
        # Nothing listens at this port of the lab's own loopback address.
        ssh = phones["phone-1"]["ssh"] | {"port": 2209}
        phones["phone-9"] = phones["phone-1"] | {
            "ssh": ssh,
            "address": f"{phones['phone-1']['address']}9",
        }
        del phones["phone-1"]

    tasks = lab.tasks()
    site.change_settings(lambda settings: settings["cloudlet:stacks"].pop("notes"))
    site.revert(assert_refused("the stack notes", "up"))
    site.change_settings(rename_phone)
    site.revert(assert_refused("the phone phone-1", "up"))
    site.write("notes", site.version("notes"), volume="renamed")
    site.revert(assert_refused("leaves its data in notes_data", "up --force notes"))
    site.follower.run("mv apps/notes/.env ~").ok()
    assert_refused("GREETING would be deployed without a value", "preview")
    site.follower.run("mv ~/.env apps/notes; ~/follow --retry").ok()
    assert lab.tasks() == tasks
    for name in APPS:
        site.assert_serves(name, site.version(name))


@pytest.mark.parametrize("stage", ["copying", "trying"])
def test_the_round_after_a_kill_ends_a_good_update(site, stage):
    site.add_row("notes")
    site.write("notes", new := site.release("notes"))
    site.push()
    site.kill_round_at("notes", stage)
    site.round().ok()
    site.assert_serves("notes", new)


@pytest.mark.parametrize("stage", ["restoring", "restarting"])
def test_the_round_after_a_kill_ends_a_rollback(site, stage):
    site.add_row("notes")
    old = site.version("notes")
    site.write("notes", site.release("notes", crashes=True))
    commit = site.push()
    site.kill_round_at("notes", stage)
    site.round()
    site.assert_serves("notes", old)
    site.revert(commit)
    site.round().ok()


def test_automatic_updates_keep_one_copy_and_try_a_bad_release_once(lab, site):
    site.apply_diff("Update applications automatically")
    site.push()
    before = site.copies("wiki")
    for _ in range(5):
        good = site.release("wiki")
        site.round(nightly=True).ok()
        site.assert_serves("wiki", good)
        site.add_row("wiki")
    assert len(site.copies("wiki") - before) == 1

    site.release("wiki", crashes=True)
    site.release("wiki", days_old=2)
    rounds = [site.round(nightly=True) for _ in range(5)]
    assert [done.status for done in rounds] == [1, 0, 0, 0, 0]
    assert ["copying wiki_data" in done.output for done in rounds] == [True, *[False] * 4]
    site.assert_serves("wiki", good)
    assert len(site.copies("wiki") - before) == 2
    assert site.problems() == {("update-failed", "wiki")}
    site.change_settings(lambda settings: settings["cloudlet:stacks"]["wiki"].pop("autoUpdate"))
    site.write("wiki", good)
    site.push()
    site.round().ok()


def test_an_admin_deploys_between_rounds_and_gets_a_backup(lab, site):
    site.pull()
    earlier = site.copies("blog")
    site.write("blog", new := site.release("blog"))
    site.admin.run("cloudlet up").ok()
    site.assert_serves("blog", new)
    assert len(site.copies("blog") - earlier) == 1
    tasks = lab.tasks()
    site.push()
    site.round().ok()
    assert lab.tasks() == tasks


def test_a_commit_that_meets_a_locked_lab_or_a_silent_phone_is_tried_again(lab, site):
    site.push()
    holder = (
        "from cloudlet.cli import prepare; from cloudlet.operations.lifecycle import take_over; "
        'take_over.refuse_old(prepare.lab("school").stack.read_state()); print("held"); input()'
    )
    with site.admin.start(f"'{sys.executable}' -uc '{holder}'") as admin:
        assert "held\n" in admin.stdout
        locked = site.round()
    assert (locked.status, "is changing this lab right now" in locked.output) == (75, True)
    lab.lab("stop", "phone-1").ok()
    silent = site.round()
    lab.lab("start", "phone-1").ok()
    assert silent.status == 75
    assert wait_for(lambda: small_swarm.has_leader(lab), 120)
    assert "Updating (school)" in site.round().ok().output


def test_a_runner_deploys_an_application_from_its_own_repository(lab, site):
    def release_shop(word):
        page = {"image": "busybox:1", "command": "sleep 1d", "init": True, "labels": {"word": word}}
        (shop / "compose.yml").write_text(json.dumps({"services": {"page": page}}))
        site.admin.run(f"git add -A; git commit -qm {word}; git push -q origin HEAD", cwd=shop).ok()

    workflow = yaml.safe_load(GUIDE.partition("```yaml\n")[2].partition("```")[0])
    (job,) = workflow["jobs"]["deploy"]["steps"]
    add, move = site.commands("Keep an application in its own repository")
    site.admin.run(
        f"git init -q --bare {site.remote('shop')}; git clone -q {site.remote('shop')} ~/shop"
    ).ok()
    shop = site.admin.home / "shop"
    release_shop("first")
    site.admin.run(add).ok()
    site.apply_diff("Keep an application in its own repository")
    site.push()
    site.follower.run(job["run"]).ok()
    assert lab.on("phone-1", "docker ps -q -f label=word=first")

    release_shop("second")
    site.pull()
    site.admin.run(move).ok()
    site.follower.run(job["run"]).ok()
    assert lab.on("phone-1", "docker ps -q -f label=word=second")
