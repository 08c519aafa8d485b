"""`up --unattended` and `update --unattended`, in an imitated lab."""

from contextlib import nullcontext
from datetime import UTC, datetime
from itertools import count, product

import pytest

from cloudlet.operations.errors import OperationError, RegistryOutageError
from cloudlet.operations.updates import outages, problems, unattended, undo, update
from components.images.upstream import NoResponseError, NotFoundError, RefusedError
from components.images.versions.update_record import Stage
from components.project.run_options import RunOptions
from components.remote.ssh import PhoneError
from components.storage.downgrades import image_records
from tests.support.imitated_lab import ImitatedLab, Machine

STACKS = ("base", "shop", "wiki")
DAY = 24 * 3600
# The imitated registry builds release N so many minutes after this.
FIRST_BUILD = int(datetime(2026, 1, 1, tzinfo=UTC).timestamp())


class Site(ImitatedLab):
    """Three stacks with a row each; shop depends on base. The releases in ``broken`` crash."""

    def __init__(self, folder, monkeypatch, evidence="date", tag="1.0.0"):
        super().__init__(folder, monkeypatch, evidence)
        self.time = FIRST_BUILD + 30 * DAY
        for name in STACKS:
            self.releases.publish(f"acme/{name}")
            self.write(name, tag)
        assert self.up() == 0
        for name in STACKS:
            self.data(f"{name}_data").rows.add("row")
        self.options, self.starts = RunOptions(unattended=True), []

    def write(self, name, tag, volume="data", **keys):
        web = {"image": f"acme/{name}:{tag}", "volumes": [f"{volume}:/data"], **keys}
        web |= {"depends_on": ["base_web"]} if name == "shop" else {}
        self.stacks[name] = {"services": {"web": web}, "volumes": {volume: {}}}

    def release(self, name, *, crashes=False):
        self.releases.publish(f"acme/{name}")
        number = self.releases.newest[f"acme/{name}"]
        self.broken |= {(f"acme/{name}", number)} if crashes else set()
        return f"1.{number}.0"

    def open(self, name):
        return nullcontext(self.application(name))

    def deploy(self):
        """Returns the stacks whose update has failed, and the exit code of the last `up`."""
        self.read_files()
        self.said = []
        self.errors = unattended.install_edited_tags(self.deployed, self.open, self.said.append)
        return [*self.errors], self.up()

    def night(self):
        self.read_files()
        self.said = []
        self.errors = unattended.install_releases(self.deployed, self.open, self.said.append)
        return [*self.errors]

    @property
    def runs(self):
        tasks = self.tasks.items()
        return {
            name.removesuffix("_web"): self.releases.number(image) for name, (image, _) in tasks
        }

    @property
    def text(self):
        return "\n".join(filter(None, self.said))

    def copies(self, name):
        volumes = self.machines["b"].volumes
        return [volume for volume in volumes if volume.startswith(f"{name}_data.moved-")]

    def in_status(self):
        self.deployed.configured.lock.write_text(self.lock_text)
        return [
            problem.subject
            for problem in problems.failed(
                self.deployed.configured, self.machines["a"].get("/services")
            )
        ]

    def assert_safe(self):
        """Checks that each stack has its row and its own schema, and never met a later one."""
        assert all(number >= schema for _, number, schema in self.starts)
        for name, number in self.runs.items():
            data = self.data(f"{name}_data")
            assert (data.rows, data.schema) == ({"row"}, number)


@pytest.fixture
def site(tmp_path, monkeypatch):
    return Site(tmp_path, monkeypatch)


@pytest.fixture
def automatic(site):
    site.settings["wiki"] = {"auto_update": True}
    return site


@pytest.mark.integration
@pytest.mark.parametrize("edits", [*product(("none", "good", "bad"), repeat=3)], ids="-".join)
def test_a_merge_keeps_each_good_tag_and_every_row_and_is_tried_once(site, edits):
    edits = dict(zip(STACKS, edits, strict=True))
    for name in (name for name in STACKS if edits[name] != "none"):
        site.write(name, site.release(name, crashes=edits[name] == "bad"))
    bad = [name for name in STACKS if edits[name] == "bad"]
    assert site.deploy() == (bad, 0)
    assert site.runs == {name: int(edit == "good") for name, edit in edits.items()}
    assert [len(site.copies(name)) for name in STACKS] == [
        edit != "none" for edit in edits.values()
    ]
    site.assert_safe()
    site.starts = []
    assert (site.deploy(), site.starts, site.in_status()) == ((bad, 0), [], bad)


def test_each_run_fails_while_it_skips_a_tag_of_the_files(site):
    site.write("wiki", site.release("wiki", crashes=True))
    site.deploy()
    site.starts = []
    assert (site.deploy(), site.starts) == ((["wiki"], 0), [])


@pytest.mark.parametrize("mend", ["revert", "next tag", "by hand"])
def test_status_forgets_a_failed_tag_once_it_is_dealt_with(site, mend):
    site.write("wiki", site.release("wiki", crashes=True))
    site.deploy()
    if mend == "by hand":
        site.broken = set()
        update.update(site.application("wiki"), yes=False)
    else:
        site.write("wiki", "1.0.0" if mend == "revert" else site.release("wiki"))
    assert (site.deploy(), site.in_status()) == (([], 0), [])
    assert site.runs["wiki"] == {"revert": 0, "by hand": 1, "next tag": 2}[mend]


@pytest.mark.parametrize("installed_by", ["update", "update, lock file reverted", "up"])
def test_a_reverted_tag_is_refused_and_the_other_stacks_deploy(site, installed_by):
    site.write("wiki", site.release("wiki"))
    site.up(RunOptions()) if installed_by == "up" else site.deploy()
    if installed_by.endswith("reverted"):
        site.lock_text = ""
    site.write("wiki", "1.0.0")
    site.write("base", site.release("base"))
    assert site.deploy() == (["wiki"], 1)
    assert (site.runs, "goes back to an older version" in site.text) == (
        {"base": 1, "shop": 0, "wiki": 1},
        True,
    )
    site.assert_safe()


@pytest.mark.parametrize("has_new_tag", [False, True])
def test_a_renamed_volume_is_refused_and_stops_nothing(site, has_new_tag):
    site.write("wiki", site.release("wiki") if has_new_tag else "1.0.0", volume="renamed")
    assert site.deploy()[1] == 1
    assert "leaves its data in wiki_data" in site.text
    assert 'cloudlet.accept: "wiki_data to wiki_renamed"' in site.text
    assert (site.starts, site.tasks["wiki_web"][1]) == ([], "wiki_data")


@pytest.mark.parametrize("edit", ["renamed", "stopped"])
def test_a_new_tag_that_no_update_installs_still_gets_its_backup(site, edit):
    site.write("wiki", site.release("wiki"))
    services = site.stacks["wiki"]["services"]
    if edit == "stopped":
        site.settings["wiki"] = {"stopped": True}
    else:
        services["app"] = services.pop("web")
    assert site.deploy() == ([], 0)
    (backup,) = (site.machines["b"].volumes[name] for name in site.copies("wiki"))
    assert (backup.rows, backup.schema, site.data("wiki_data").schema) == ({"row"}, 0, 1)


def test_a_stack_waits_for_a_refused_one_that_it_needs_and_is_not_blamed(site):
    site.write("base", "1.0.0", volume="renamed")
    site.write("shop", site.release("shop"))
    assert (site.deploy(), site.starts) == ((["shop"], 1), [])
    site.write("base", "1.0.0")
    assert (site.deploy(), site.runs["shop"]) == (([], 0), 1)


def test_a_stack_without_auto_update_gets_no_release_beyond_its_tag(site):
    # The update of base deploys this tag, too, because the volume is empty.
    site.data("wiki_data").rows.clear()
    site.write("base", site.release("base"))
    site.write("wiki", site.release("wiki"))
    site.release("wiki")
    assert (site.deploy(), site.runs["wiki"]) == (([], 0), 1)


def test_new_stacks_and_those_without_data_need_no_update(site):
    site.stacks["page"] = {"services": {"web": {"image": "acme/wiki:1.0.0"}}}
    site.stacks["new"] = site.stacks["wiki"]
    assert site.deploy() == ([], 0)
    site.stacks["page"]["services"]["web"]["image"] = f"acme/wiki:{site.release('wiki')}"
    assert (site.deploy(), site.runs["page"], site.lock_text) == (([], 0), 1, "")


@pytest.mark.parametrize("entry", ["REGION=$REGION", "REGION"])
def test_a_variable_without_a_value_stops_the_run_before_any_update(automatic, entry):
    automatic.write("wiki", automatic.release("wiki"))
    automatic.write("base", "1.0.0", environment=[entry])
    for command in (automatic.deploy, automatic.night):
        with pytest.raises(OperationError, match=r"stacks\.base: REGION would be deployed"):
            command()
    assert automatic.starts == []
    (automatic.folder / ".env").write_text("REGION=north")
    assert automatic.deploy() == ([], 0)


def test_a_release_for_data_that_gets_no_backup_is_left_to_a_person(automatic):
    automatic.write("wiki", "1.0.0", volumes=["data:/data", "files:/files"])
    nfs = {"type": "nfs", "o": "addr=127.0.0.1", "device": ":/files"}
    automatic.stacks["wiki"]["volumes"]["files"] = {"driver_opts": nfs}
    automatic.release("wiki")
    assert (automatic.night(), automatic.starts) == (["wiki"], [])
    assert 'cloudlet.accept: "files without backup"' in automatic.text


def interrupt(site, stage):
    """Kills the deployment as soon as the journal has this stage of an update."""
    assert site.kill(site.deploy, lambda: site.stage("wiki") is stage)
    site.starts = []


@pytest.mark.parametrize("stage", [Stage.COPYING, Stage.TRYING, Stage.RESTORING, Stage.RESTARTING])
def test_a_volume_that_is_renamed_during_an_update_is_refused(automatic, stage):
    automatic.write("wiki", tag := automatic.release("wiki", crashes=True))
    interrupt(automatic, stage)
    automatic.write("wiki", tag, volume="renamed")
    for command in (automatic.deploy, automatic.night):
        command()
        assert (automatic.tasks["wiki_web"][1], automatic.stage("wiki")) == ("wiki_data", None)
    assert (automatic.up(), "leaves its data in wiki_data" in automatic.text) == (1, True)
    automatic.assert_safe()


@pytest.mark.parametrize("stage", [Stage.COPYING, Stage.TRYING, Stage.RESTORING, Stage.RESTARTING])
def test_a_tag_that_mends_an_interrupted_update_is_installed(site, stage):
    site.write("wiki", site.release("wiki", crashes=True))
    interrupt(site, stage)
    site.write("wiki", site.release("wiki"))
    assert (site.deploy(), site.runs["wiki"]) == (([], 0), 2)
    site.assert_safe()


def test_the_run_that_ends_a_releases_rollback_reports_its_failure(automatic):
    automatic.release("wiki", crashes=True)
    assert automatic.kill(automatic.night, lambda: automatic.stage("wiki") is Stage.RESTARTING)
    assert (automatic.deploy(), automatic.runs["wiki"]) == ((["wiki"], 0), 0)


@pytest.mark.integration
@pytest.mark.parametrize("crashes", [False, True])
def test_the_run_after_a_kill_at_any_change_ends_the_update(tmp_path, monkeypatch, crashes):
    for step in count():
        with monkeypatch.context() as patch:
            site, changes = Site(tmp_path, patch), count()
            site.write("wiki", site.release("wiki", crashes=crashes))
            if not site.kill(site.deploy, lambda: next(changes) == step):  # noqa: B023
                break
            # Only its owner may roll back a version that nobody has watched.
            stays = not crashes or "1.1.0" in site.tasks.get("wiki_web", [""])[0]
            site.deploy()
            assert (step, site.stage("wiki"), site.runs["wiki"]) == (step, None, stays)
            site.assert_safe()
    assert step > 8


def test_five_good_releases_leave_one_copy_with_which_the_last_can_be_undone(automatic):
    automatic.release("wiki")
    update.update(automatic.application("wiki"), yes=False)
    (manual,) = automatic.copies("wiki")
    for number in range(2, 7):
        automatic.release("wiki")
        automatic.release("base")
        assert (automatic.night(), automatic.runs) == ([], {"base": 0, "shop": 0, "wiki": number})
    assert (len(automatic.copies("wiki")), manual in automatic.copies("wiki")) == (1, False)
    undo.undo(automatic.application("wiki"), yes=True)
    automatic.starts = []
    assert (automatic.night(), automatic.starts, automatic.runs["wiki"]) == ([], [], 5)
    automatic.assert_safe()


def test_a_bad_release_is_tried_once_and_the_next_one_keeps_its_data(automatic):
    automatic.release("wiki", crashes=True)
    assert [automatic.night() for _ in range(5)] == [["wiki"], [], [], [], []]
    assert "rolled back from acme/wiki:1.1.0" in automatic.text
    (set_aside,) = automatic.copies("wiki")
    assert (automatic.deploy(), automatic.in_status()) == (([], 0), ["wiki"])
    for _ in range(2):
        automatic.release("wiki")
        automatic.night()
    assert (automatic.runs["wiki"], automatic.in_status()) == (3, [])
    assert (len(automatic.copies("wiki")), set_aside in automatic.copies("wiki")) == (2, True)


@pytest.mark.parametrize("error", [NoResponseError, RefusedError, NotFoundError])
@pytest.mark.parametrize("needed_for", ["tag", "release", "new service"])
def test_a_registry_outage_stops_nothing_and_blames_no_version(automatic, needed_for, error):
    site, answer = automatic, automatic.releases.answer
    is_outage, silent = error is not NotFoundError, "acme/wiki"
    tag = site.release("wiki")
    if needed_for != "release":
        site.write("wiki", tag)
    if needed_for == "new service":
        site.releases.publish(silent := "acme/cache")
        site.stacks["wiki"]["services"]["cache"] = {"image": "acme/cache:1.0.0"}

    def fail(name, what):
        if name == silent:
            raise error("fails")
        return answer(name, what)

    site.releases.answer = fail
    site.read_files()
    found = outages.find(site.deployed, site.specs.values())
    assert (silent in found) == (is_outage and needed_for != "release")
    site.night()
    assert isinstance(site.errors.get("wiki"), RegistryOutageError) == is_outage
    if is_outage:
        assert site.starts == []
        site.releases.answer = answer
        assert (site.night(), site.runs["wiki"]) == ([], 1)


def test_a_version_whose_backup_has_failed_gets_its_trial_later(automatic):
    def fail(*_, **__):
        raise PhoneError("the disk is full")

    automatic.release("wiki")
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Machine, "do_keep", fail)
        assert automatic.night() == ["wiki"]
    assert (automatic.night(), automatic.runs["wiki"]) == ([], 1)


@pytest.mark.parametrize(
    ("tag", "old_enough", "installed"),
    [("1.0.0", 0, 0), ("1.0.0", 1, 1), ("1.0.0", 6, 6), ("1", 5, 0), ("1", 6, 6)],
)
def test_the_newest_release_that_is_three_days_old_is_installed(
    tmp_path, monkeypatch, tag, old_enough, installed
):
    site = Site(tmp_path, monkeypatch, tag=tag)
    site.settings["wiki"] = {"auto_update": True}
    for _ in range(6):
        site.release("wiki")
    # Opening a stack takes a minute.
    site.time = FIRST_BUILD + 3 * DAY + 60 * (old_enough - 1)
    assert (site.night(), site.runs["wiki"]) == ([], installed)
    assert ("too new" in site.text) == (installed < 6)


@pytest.mark.parametrize(
    ("made", "settings", "reason"),
    [
        ({"tag": "latest"}, {}, "has no version number"),
        ({"evidence": "nothing"}, {}, "has no build date"),
        ({}, {"hold": ["web"]}, "hold keeps its version"),
        ({}, {"stopped": True}, "does not run"),
        ({}, {"auto_update": False}, "No stack"),
    ],
)
def test_a_release_is_skipped_with_its_reason(tmp_path, monkeypatch, made, settings, reason):
    site = Site(tmp_path, monkeypatch, **made)
    site.settings["wiki"] = {"auto_update": True, **settings}
    site.release("wiki")
    assert (site.night(), site.starts, reason in site.text) == ([], [], True)


@pytest.mark.parametrize("in_new_swarm", [False, True])
def test_a_stack_with_the_images_of_a_removed_one_starts_and_names_that_data(site, in_new_swarm):
    wiki = site.stacks.pop("wiki")
    assert site.deploy() == ([], 0)
    if in_new_swarm:
        down(site)
        assert site.up() == 0
    site.stacks["blog"] = wiki
    assert site.deploy() == ([], 0)
    assert site.tasks["blog_web"][1] == "blog_data"
    # It may be the second step of a rename.
    assert "blog_web starts on the empty volume blog_data" in site.text
    assert "mount a volume with `name: wiki_data` at /data" in site.text
    assert (site.deploy(), site.text) == (([], 0), "")


@pytest.mark.parametrize("before", ["nothing", "down", "removal and return", "kill"])
def test_a_renamed_stack_is_held_back_in_each_run(site, before):
    if before == "removal and return":
        wiki = site.stacks.pop("wiki")
        site.deploy()
        down(site)
        site.stacks["wiki"] = wiki
        site.up()
        site.end_swarm()
        site.lose_state()
    elif before == "down":
        down(site)
    site.stacks["blog"] = site.stacks.pop("wiki")
    if before == "kill":
        site.write("base", site.release("base"))
        assert site.kill(site.up, lambda: True)
    for _ in range(2):
        site.said = []
        assert (site.up(), "blog_web" in site.tasks) == (1, False)
        assert "blog_web leaves its data in wiki_data" in site.text


def down(site):
    image_records.record_deployed(site.machines["a"], site.hosts)
    site.end_swarm()
    site.lose_state()


def test_status_takes_a_failed_version_from_the_record_and_not_from_an_old_lock_file(site):
    site.write("wiki", site.release("wiki", crashes=True))
    site.deploy()
    assert site.in_status() == ["wiki"]
    found = problems.failed(site.deployed.configured, [], {"shop": "acme/shop:2"})
    assert [problem.subject for problem in found] == ["shop"]


def test_a_lock_file_that_lacks_an_automatic_update_gets_the_advice_to_pull(automatic):
    before = automatic.lock_text
    automatic.release("wiki")
    automatic.night()
    automatic.lock_text, automatic.said = before, []
    assert automatic.up(RunOptions()) == 1
    assert "`git pull`" in automatic.text


def test_the_advice_holds_all_services_that_share_the_failed_image(site):
    def write(tag):
        site.write("wiki", tag)
        site.stacks["wiki"]["services"]["migrate"] = {"image": f"acme/wiki:{tag}"}

    write("1.0.0")
    site.deploy()
    write(site.release("wiki", crashes=True))
    site.deploy()
    assert "write hold: [migrate, web] under" in site.text
