"""A lab follows its git repository, as docs/guides/deploy-from-git.md says.

Each test leaves all applications running, so any of them can run alone.
"""

import json
import os
import re
import signal
import sys
from operator import itemgetter

import pytest
import yaml

from tests.support.lab import small_swarm
from tests.support.lab.following import APPS, GUIDE, FollowedLab
from tests.support.lab.harness import wait_for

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


def test_both_computers_tell_which_commit_runs_without_a_pull(lab, site):
    def told():
        """Returns the running commit, the kinds of problems, and the newest entry."""
        answers = [site.tells(computer) for computer in (site.admin, site.follower)]
        assert answers[0] == answers[1]
        history, status = answers[0]
        assert status["deployed"] == {key: history[key] for key in status["deployed"]}
        running = history["running"] and itemgetter("commit", "uncommitted")(history["running"])
        return running, {one["kind"] for one in status["problems"]}, history["deployments"][0]

    old = site.version("wiki")
    site.write("wiki", new := site.release("wiki"))
    good = site.push()
    assert f"commit {good[:8]} is deployed" in site.round().ok().output
    running, problems, entry = told()
    assert (running, problems, entry["result"]) == ((good, False), set(), "deployed")
    (change,) = entry["changes"]
    assert (f":{old}@" in change["from"], f":{new}@" in change["to"]) == (True, True)
    assert f"follow: wiki {old} → {new}" in site.follower.run("git log -1 --format=%s").output

    site.write("wiki", site.release("wiki", crashes=True))
    crashing = site.push()
    assert all(f"commit {crashing[:8]} has failed" in site.round().output for _ in range(2))
    assert told()[:2] == (None, {"deployment-failed", "update-failed"})

    steps = site.admin.run(f"cloudlet history --back {entry['id'][:6]}").ok().output
    site.admin.run("\n".join(re.findall("^    (git .*)", steps, re.MULTILINE))).ok()
    revert = site.admin.run("git rev-parse HEAD").output.strip()
    site.round().ok()
    running, problems, entry = told()
    assert (running, problems) == ((revert, False), set())
    site.assert_serves("wiki", new)

    (site.admin.folder / "README.md").write_text("Only words")
    words = site.push()
    site.round().ok()
    assert told() == ((words, False), set(), entry)

    site.write("blog", site.version("blog"), labels={"edited": "yes"})
    site.admin.run("cloudlet pulumi up --yes --skip-preview").ok()
    running, problems, entry = told()
    assert (running, problems) == ((words, True), set())
    assert [change["service"] for change in entry["changes"]] == ["blog_web"]
    overtaken = site.round()
    assert (overtaken.status, "is deployed" in overtaken.output) == (1, False)
    site.admin.run("git restore .; cloudlet history; cloudlet history blog; cloudlet status").ok()
    site.follower.run("~/follow --retry").ok()


def test_a_limited_or_killed_run_does_not_count_as_deployed(lab, site):
    def label(word):
        for name in ("wiki", "notes"):
            site.write(name, site.version(name), labels={"word": word})
        return site.push()

    commit = label("limited")
    only_notes = "--target '**::notes' --target-dependents"
    site.admin.run(f"cloudlet pulumi up --yes --skip-preview {only_notes}").ok()
    history, status = site.tells(site.follower)
    sources = {name: source["commit"] == commit for name, source in history["applications"].items()}
    assert (history["running"], sources["notes"], sources["wiki"]) == (None, True, False)
    assert [problem["kind"] for problem in status["problems"]] == ["deployment-partial"]

    label("killed")
    with site.admin.start("cloudlet up >/dev/null 2>&1") as process:
        assert wait_for(
            lambda: "killed" in lab.on("phone-1", "docker service inspect wiki_web"), 120
        )
        os.killpg(process.pid, signal.SIGKILL)
    assert site.tells(site.follower)[0]["problem"]["kind"] == "deployment-unfinished"
    site.admin.run("cloudlet up").ok()
    site.round().ok()


def test_a_reverted_tag_never_starts_on_migrated_data(lab, site):
    site.write("notes", new := site.release("notes"))
    commit = site.push()
    site.round().ok()
    tasks = lab.tasks()
    site.revert(commit)
    refused = site.round()
    assert (refused.status, lab.tasks()) == (1, tasks)
    assert "cloudlet update notes --undo" in refused.output
    assert ("was refused" in refused.output, "tries it again" in refused.output) == (True, False)
    assert ("deployment-refused", "") in site.problems()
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
    removal = assert_refused("the stack notes", "up")
    assert ("deployment-refused", "") in site.problems()
    site.revert(removal)
    site.change_settings(rename_phone)
    site.revert(assert_refused("the phone phone-1", "up"))
    site.write("notes", site.version("notes"), volume="renamed")
    site.revert(assert_refused("leaves its data in notes_data", "up --force notes"))
    site.follower.run("mv apps/notes/.env ~").ok()
    site.push()
    refused = site.round()
    assert (refused.status, lab.tasks()) == (1, tasks)
    assert "this computer lacks apps/notes/.env" in refused.output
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
