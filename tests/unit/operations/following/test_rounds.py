"""`follow` with real git repositories. A small program stands for `up` and `update`."""

import http.server
import json
import os
import re
import signal
import subprocess
import sys
import threading
from contextlib import suppress
from pathlib import Path

import pytest

from cloudlet import cli
from cloudlet.operations import pulumi_cli
from cloudlet.operations.following import rounds
from components.base import polling
from components.images.versions import lock_file
from components.images.versions.image_lock import Locked
from components.images.versions.lock_file import LockFile, StackLock
from components.images.versions.update_record import Stage, Update
from components.project.file_lock import exclusive

pytestmark = pytest.mark.integration

LOCK = "stacks/school.lock.yml"
# As a package of the repository, it hides the real cloudlet, and so shows which commit's code runs.
PROGRAM = """
import json, os, pathlib, sys
home = pathlib.Path.home()
if sys.argv[1] == "history":
    sys.exit(print((home / "record").read_text()))
with open(home / "calls", "a") as calls:
    print(VERSION, *sys.argv[1:], file=calls)
status = os.waitstatus_to_exitcode(os.system((home / sys.argv[1]).read_text()))
if sys.argv[1] == "up":
    people = os.popen("git log -1 --topo-order --format=%H --invert-grep --grep=follow:")
    run = {"commit": people.read().strip(), "uncommitted": False, "applications": {}}
    run["result"] = "failed" if status else "deployed"
    record = {"certain": True, "last": run, "running": None if status else run}
    (home / "record").write_text(json.dumps(record))
sys.exit(status)
"""


def shell(folder, lines):
    done = subprocess.run(
        ["sh", "-ec", lines], cwd=folder, capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stderr
    return done.stdout.strip()


class Site:
    def __init__(self, home, capfd):
        self.home, self.admin, self.clone, self._capfd = home, home / "admin", home / "lab", capfd
        shell(
            home,
            "git config --global init.defaultBranch main\n"
            "git config --global protocol.file.allow always\n"
            "git config --global user.useConfigOnly true\n"
            "git init -q --bare remote; git clone -q remote admin; cd admin\n"
            "git config user.name Anna; git config user.email anna@example.org\n"
            "mkdir cloudlet stacks; touch cloudlet/__init__.py stacks/.keep\n"
            "printf '.cloudlet\\n__pycache__\\n.env\\n' >.gitignore\n"
            "echo 'name: cloudlet' >Pulumi.yaml\n"
            "echo 'config: {cloudlet:ssh: {}}' >Pulumi.school.yaml",
        )
        self.version = 0
        self.does()
        self.push(pull=False)
        shell(home, "git clone -q remote lab")

    def does(self, up="", update="", upgrade=""):
        """Sets the shell lines that the commands run."""
        (self.home / "upgrade").write_text(upgrade)
        (self.home / "up").write_text(up)
        (self.home / "update").write_text(update)

    def push(self, lines="", *, pull=True):
        self.version += 1
        shell(self.admin, "git pull -q" * pull)
        (self.admin / "cloudlet/__main__.py").write_text(f"VERSION = {self.version}{PROGRAM}")
        shell(self.admin, f"{lines}\ngit add -A; git commit -qm Edit; git push -qu origin main")

    def round(self, *options):
        """Returns the exit code, and the version and the name of each command that has run."""
        (calls := self.home / "calls").write_text("")
        status = cli.main(["follow", "--stack", "school", *options])
        self.printed = "".join(self._capfd.readouterr())
        self.calls = calls.read_text().splitlines()
        return status, [" ".join(call.split()[:2]) for call in self.calls]

    def records(self, *, runs, certain=True, **last):
        """Changes the last run in the lab's record, and says whether that runs wholly."""
        run = json.loads((self.home / "record").read_text())["last"] | last
        record = {"certain": certain, "last": run, "running": run if runs else None}
        (self.home / "record").write_text(json.dumps(record))

    def pushed(self, path=LOCK):
        return shell(self.home / "remote", f"git show main:{path}")


@pytest.fixture
def site(tmp_path, monkeypatch, capfd):
    for name in [name for name in os.environ if name.startswith("GIT_")]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("GIT_CONFIG_GLOBAL", str(tmp_path / "gitconfig"))
    made, mask = Site(tmp_path, capfd), os.umask(0o077)
    monkeypatch.chdir(made.clone)
    monkeypatch.setattr(pulumi_cli, "ROOT", made.clone)
    # Python would take two versions of one size and one second for the same.
    monkeypatch.setenv("PYTHONDONTWRITEBYTECODE", "1")
    assert made.round() == (0, ["1 up"])
    yield made
    os.umask(mask)


def test_a_new_commit_is_deployed_once_with_its_own_code_and_its_lock_file_is_pushed(site):
    assert site.round() == (0, [])
    site.does(up=f"echo new >{LOCK}; echo '# edit' >>Pulumi.school.yaml; touch stray")
    site.push("touch added")
    assert site.round("--seconds", "5") == (0, ["2 up"])
    assert site.calls == ["2 up --unattended --stack school --seconds 5"]
    assert (site.pushed(), "# edit" in site.pushed("Pulumi.school.yaml")) == ("new", True)
    assert shell(site.clone, "git status --short; stat -c %a added") == "?? stray\n644"
    assert site.round() == (0, [])


def test_a_failed_commit_is_repeated_only_on_request(site):
    site.does(up=f"echo failed >{LOCK}; exit 1")
    site.push()
    assert [site.round(), site.round(), site.round("--retry")] == [
        (1, ["2 up"]),
        (1, []),
        (1, ["2 up"]),
    ]
    assert site.pushed() == "failed"
    site.does()
    site.push()
    assert site.round() == (0, ["3 up"])


@pytest.mark.parametrize("ending", ["exit 75", "kill -9 $PPID"])
def test_a_locked_lab_or_a_killed_run_is_tried_again_and_later_once_an_hour(
    site, monkeypatch, ending
):
    site.does(up=ending)
    site.push()
    assert [site.round() for _ in range(7)] == [(75, ["2 up"])] * 6 + [(75, [])]
    site.does()
    monkeypatch.setattr(rounds, "SLOW_RETRY_SECONDS", 0)
    assert [site.round(), site.round()] == [(0, ["2 up"]), (0, [])]


@pytest.mark.parametrize(
    ("update", "status", "next_round"),
    [("", 0, (0, [])), ("exit 1", 1, (1, [])), ("exit 75", 75, (0, ["2 up"]))],
)
def test_the_flag_adds_the_updates_and_an_interrupted_one_is_ended_soon(
    site, update, status, next_round
):
    assert site.round("--update") == (0, ["1 update"])
    site.does(update=f"echo updated >{LOCK}; {update}")
    site.push()
    assert (site.round("--update"), site.pushed()) == ((status, ["2 up", "2 update"]), "updated")
    assert site.round() == next_round


@pytest.mark.parametrize("mend", ["--update", "--retry", "commit"])
def test_a_failed_update_is_reported_until_something_is_deployed(site, mend):
    site.does(update="exit 1")
    assert [site.round("--update"), site.round(), site.round()] == [
        (1, ["1 update"]),
        (1, []),
        (1, []),
    ]
    assert "an update has failed" in site.printed
    site.does()
    site.push() if mend == "commit" else site.round(mend)
    assert site.round()[0] == 0


def test_only_its_own_flag_upgrades_the_phones_and_only_after_the_commit_is_deployed(site):
    site.does(up="exit 75")
    site.push()
    assert site.round("--upgrade-phones") == (75, ["2 up"])
    site.does()
    assert site.round("--update") == (0, ["2 up", "2 update"])
    assert site.round("--upgrade-phones", "--seconds", "5") == (0, ["2 upgrade"])
    assert site.calls == ["2 upgrade --unattended --stack school"]


@pytest.mark.parametrize(("status", "later"), [(1, 1), (75, 0)])
def test_no_round_repeats_an_upgrade_unasked_and_a_failed_one_stays_reported(site, status, later):
    site.does(upgrade=f"exit {status}")
    assert site.round("--upgrade-phones") == (status, ["1 upgrade"])
    site.does()
    site.push()
    assert [site.round(), site.round()] == [(later, ["2 up"]), (later, [])]
    assert ("the upgrade of the phones has failed" in site.printed) == bool(later)
    assert [site.round("--upgrade-phones"), site.round()] == [(0, ["2 upgrade"]), (0, [])]


def test_a_killed_upgrade_stays_reported_because_its_phone_may_be_drained(site):
    site.does(upgrade="exit 137")
    assert [site.round("--upgrade-phones"), site.round()] == [(1, ["1 upgrade"]), (1, [])]


def test_an_interrupted_update_does_not_deploy_a_failed_commit_again(site):
    site.does(up="exit 1", update="exit 75")
    site.push()
    assert site.round() == (1, ["2 up"])
    assert site.round("--update") == (1, ["2 update"])
    assert [site.round() for _ in range(7)] == [(1, ["2 update"])] * 6 + [(1, [])]


def test_a_killed_update_does_not_deploy_a_failed_commit_again(site, monkeypatch):
    site.does(up="exit 1")
    site.push()
    site.round()
    with monkeypatch.context() as patch, suppress(SystemExit):
        patch.setattr(rounds.Follower, "_cloudlet", lambda *_: sys.exit())
        site.round("--update")
    (site.clone / LOCK).write_text("trying")
    assert [site.round(), site.round()] == [(1, ["2 update"]), (1, [])]


def test_no_update_runs_while_the_deployment_is_open(site):
    site.does(up="exit 75")
    site.push()
    assert site.round("--update") == (75, ["2 up"])


@pytest.mark.parametrize(
    ("record", "status", "words"),
    [
        ({"runs": True, "uncommitted": True}, 1, "not what runs: .* with uncommitted edits"),
        ({"runs": True, "commit": "f" * 40}, 1, "not what runs: .* commit ffffffff"),
        ({"runs": True, "commit": None}, 1, "not what runs: .* without a commit"),
        ({"runs": False, "result": "partial"}, 1, "not what runs: .*partial"),
        ({"runs": False, "result": "unfinished"}, 75, "not what runs: .*unfinished"),
        ({"runs": True, "result": "refused"}, 1, "was refused"),
        ({"runs": True, "certain": False}, 75, "record cannot be read"),
        (
            {"runs": False, "result": "rolled back", "applications": {"wiki": "rolled back"}},
            1,
            "has failed; wiki was rolled back.*update (APP=)?wiki",
        ),
    ],
)
def test_a_commit_is_called_deployed_only_while_the_lab_runs_it(site, record, status, words):
    site.records(**record)
    assert (site.round(), "is deployed" in site.printed) == ((status, []), False)
    assert re.search(words, site.printed), site.printed
    assert site.round("--retry") == (0, ["1 up"])


def test_a_failed_commit_that_an_admin_has_deployed_needs_no_retry(site):
    site.does(up="exit 1")
    site.push()
    site.round()
    site.records(runs=True, result="deployed")
    assert site.round() == (0, [])


def test_each_round_names_the_commit_of_the_person_and_the_time(site):
    site.does(up=f"echo new >{LOCK}; exit 1")
    site.push()
    commit = shell(site.admin, "git rev-parse HEAD")[:8]
    for _ in range(2):
        site.round()
        line = rf"^\d+-\d+-\d+ \d+:\d+:\d+ UTC  school: commit {commit} has failed"
        assert re.search(line, site.printed, re.MULTILINE), site.printed


def test_the_subject_of_the_followers_commit_names_the_versions(site):
    def subject_after(**changes):
        (site.home / "lock").write_text(
            lock_file.write(LockFile(stacks={"wiki": StackLock(**changes)}))
        )
        site.does(up=f"cp ~/lock {LOCK}")
        site.round("--retry")
        return shell(site.clone, "git log -1 --format=%s")

    one, two, three = (
        {
            "wiki_web": Locked(
                digest=f"sha256:{str(number) * 64}", image=f"a:1.{number}", platforms=()
            )
        }
        for number in range(3)
    )
    update = Update(stage=Stage.DONE, began=1, old=one, new=two)
    assert subject_after(last_update=update) == "cloudlet follow: wiki 1.0 → 1.1"
    assert subject_after(last_update=update, failed=three).endswith(": wiki rolled back from 1.2")


def test_a_git_host_that_does_not_answer_needs_nobody(site):
    site.push()
    shell(site.home, "mv remote gone")
    assert site.round() == (75, [])
    assert "does not appear to be a git repository" in site.printed
    assert "school: git cannot fetch" in site.printed
    shell(site.home, "mv gone remote")
    assert site.round() == (0, ["2 up"])


@pytest.mark.parametrize(("ending", "result"), [("", "is deployed"), ("exit 1", "has failed")])
def test_a_rejected_push_is_reported_with_the_commits_result(site, ending, result):
    site.does(up=f"echo new >{LOCK}; {ending}")
    site.push()
    (hook := site.home / "remote/hooks/update").write_text("#!/bin/sh\nexit 1")
    hook.chmod(0o755)
    assert site.round() == (1, ["2 up"])
    assert re.search(rf"school: commit \w+ {result}.*cannot push the lock file", site.printed)


def test_a_key_for_signing_that_cannot_be_unlocked_stops_no_round(site):
    shell(site.clone, "git config gpg.program false; git config commit.gpgSign true")
    shell(site.clone, "git config push.gpgSign true")
    site.does(up=f"echo new >{LOCK}; cd ../admin; git commit -qm Later --allow-empty; git push -q")
    site.push()
    site.round()
    site.does()
    assert (site.round(), site.pushed()) == ((0, ["2 up"]), "new")


def test_the_round_after_a_kill_waits_for_the_command_and_keeps_what_it_wrote(site):
    site.does(
        update=f"kill -9 $(cat ~/pid); sleep 1; echo trying >{LOCK}; echo >>Pulumi.school.yaml"
    )
    real = Path(cli.__file__).parents[2]
    line = f"echo $$ >~/pid; exec {sys.executable} -P -m cloudlet follow --stack school --update"
    done = subprocess.run(["sh", "-c", f"export PYTHONPATH={real}; {line}"], check=False)
    assert done.returncode == -signal.SIGKILL
    site.does(up=f"grep -q trying {LOCK}")
    assert (site.round(), site.pushed()) == ((0, ["1 up"]), "trying")


def test_a_process_that_outlives_a_killed_command_does_not_hold_up_the_next_round(
    site, monkeypatch
):
    monkeypatch.setattr(rounds, "TURN_TIMEOUT_SECONDS", 1)
    site.does(up="sleep 60 >/dev/null 2>&1 & echo $! >~/orphan; kill -9 $PPID")
    site.push()
    assert site.round() == (75, ["2 up"])
    try:
        site.does()
        assert site.round() == (0, ["2 up"])
    finally:
        os.kill(int((site.home / "orphan").read_text()), signal.SIGKILL)


def test_a_round_reports_an_earlier_one_that_does_not_end(site, clock):
    site.push()
    with exclusive(site.clone / ".cloudlet/follow.lock"):
        assert site.round() == (75, [])
    assert "school: an earlier round still runs" in site.printed
    assert site.round() == (0, ["2 up"])


def test_only_one_round_with_the_same_job_waits(site, clock, monkeypatch):
    waited = {}

    def start_more_rounds(_seconds):
        monkeypatch.setattr(polling.clock, "sleep", clock.sleep)
        for options in ((), ("--update",)):
            began = clock.now
            assert site.round(*options) == (75, [])
            waited[options] = clock.now > began

    monkeypatch.setattr(polling.clock, "sleep", start_more_rounds)
    with exclusive(site.clone / ".cloudlet/follow.lock"):
        site.round()
    assert waited == {(): False, ("--update",): True}


def test_a_push_during_the_deployment_is_merged_by_the_next_round(site):
    site.does(up=f"echo new >{LOCK}; cd ../admin; git commit -qm Later --allow-empty; git push -q")
    site.push()
    assert (site.round(), "the next round pushes it again" in site.printed) == ((1, ["2 up"]), True)
    site.does()
    assert (site.round(), site.pushed(), site.round()) == ((0, ["2 up"]), "new", (0, []))


def test_a_branch_that_rejects_each_push_is_still_deployed(site):
    (hook := site.home / "remote/hooks/update").write_text("#!/bin/sh\n! grep -q . ~/closed")
    hook.chmod(0o755)
    site.does(up=f"echo run >>{LOCK}; echo yes >~/closed")
    for version in (2, 3):
        (site.home / "closed").write_text("")
        site.push()
        assert [site.round(), site.round()] == [(1, [f"{version} up"]), (1, [])]
    (site.home / "closed").write_text("")
    assert (site.round(), site.pushed()) == ((0, []), "run\nrun")


@pytest.mark.parametrize(
    ("edit", "message"),
    [
        ("echo mine >>Pulumi.school.yaml", "uncommitted edits in Pulumi.school.yaml"),
        ("echo mine >new; git add new", "uncommitted edits in new"),
        (
            "echo mine >new; git add new; git -c user.name=B -c user.email=b@c commit -qm Mine",
            "push it",
        ),
        ("echo mine >added", "would be overwritten"),
        ("echo mine >.env", "would be overwritten"),
        (f"echo mine >{LOCK}", "resolve what it reports"),
    ],
)
def test_local_work_is_kept_and_nothing_is_deployed(site, edit, message):
    shell(site.clone, edit)
    site.push(f"echo theirs | tee added .env >{LOCK}; git add -f .env")
    for _ in range(2):
        assert (site.round(), message in site.printed) == ((1, []), True), site.printed
    assert shell(site.clone, "grep -rhx -e mine -e theirs --exclude-dir=.git .") == "mine"


@pytest.mark.parametrize("is_lock_pushed", [True, False])
def test_a_rewritten_history_is_refused_and_the_advice_keeps_the_lock_file(site, is_lock_pushed):
    site.does(up=f"echo deployed >{LOCK}" * is_lock_pushed)
    site.push("touch dropped")
    site.round()
    (site.clone / LOCK).write_text("deployed\n")
    shell(site.admin, "git reset -q --hard HEAD^; git commit -qm Other --allow-empty; git push -qf")
    assert site.round() == (1, [])
    shell(site.clone, re.search(r"`(git branch .*)`", site.printed)[1])
    assert (site.round(), site.pushed()) == ((0, ["1 up"]), "deployed")
    assert not (site.clone / "dropped").exists()


def test_a_submodule_is_deployed_at_its_recorded_commit_and_keeps_local_edits(site):
    commit = "git -c user.name=B -c user.email=b@c commit -qam Release"
    shell(site.home, f"git init -q shop; cd shop; echo 1 >page; git add page; {commit}")
    site.does(up="cat apps/shop/page >>~/served")
    site.push("git submodule -q add ../shop apps/shop")
    shell(site.home / "shop", f"echo 2 >page; {commit}")
    assert site.round() == (0, ["2 up"])
    site.push("git submodule -q update --remote")
    (site.clone / "apps/shop/page").write_text("mine")
    assert (site.round(), (site.clone / "apps/shop/page").read_text()) == ((1, []), "mine")
    shell(site.clone / "apps/shop", "git restore page")
    assert (site.round(), (site.home / "served").read_text()) == ((0, ["3 up"]), "1\n2\n")


@pytest.mark.parametrize("login", ["anna:secret", "secret", "anna:s@secret"])
def test_an_error_of_git_shows_no_token_of_the_remote(site, login):
    site.push(
        "git init -q shop; git -C shop -c user.name=B -c user.email=b@c commit -qm A "
        "--allow-empty; git submodule -q add ./shop shop"
    )
    # A relative submodule inherits the remote's login. git refuses this one before it connects.
    shell(site.clone, "git config --global protocol.https.allow never")
    url = f"https://{login}@localhost/shop"
    site.push(f"git config -f .gitmodules submodule.shop.url {url}")
    assert (site.round(), "secret" in site.printed) == ((1, []), False), site.printed
    assert "https://localhost/shop" in site.printed


def test_new_requirements_are_installed_before_the_deployment(site):
    pip = "import pathlib, sys; sys.exit(pathlib.Path.home().joinpath('offline').exists())"
    (site.home / "offline").touch()
    site.push(f'echo newer >requirements.txt; echo "{pip}" >pip.py')
    assert site.round() == (75, [])
    (site.home / "offline").unlink()
    assert site.round() == (0, ["2 up"])
    (site.home / "offline").touch()
    site.push()
    assert site.round() == (0, ["3 up"])


@pytest.mark.parametrize(
    ("fault", "message", "summary"),
    [
        ("git checkout -q --detach", "is on no branch", "follows no remote branch"),
        ("git switch -qc other", "is on no branch", "follows no remote branch"),
        ("git remote remove origin", "git remote add", "has no remote"),
        ("mv .git ../git; git init -q", "git remote add", "has no remote"),
        ("mv .git ../git", "not a git repository", "no usable repository"),
        ("mv .git ../git", "follow from a `git clone`", "no usable repository"),
        ("echo >>Pulumi.yaml", "edits in Pulumi.yaml", "has uncommitted edits"),
    ],
)
def test_a_clone_that_cannot_pull_says_why(site, fault, message, summary):
    shell(site.clone, fault)
    assert (site.round(), message in site.printed) == ((1, []), True), site.printed
    assert re.search(f"UTC  school: .*{summary}", site.printed, re.MULTILINE), site.printed


def test_each_result_is_reported_without_output_and_the_url_is_never_shown(site, monkeypatch):
    reports = []

    class Monitor(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            reports.append((self.path, self.rfile.read(int(self.headers["Content-Length"]))))
            self.send_response_only(200)
            self.end_headers()

    with http.server.HTTPServer(("127.0.0.1", 0), Monitor) as server:
        threading.Thread(target=server.serve_forever).start()
        url = f"http://127.0.0.1:{server.server_port}/token/{{status}}"
        monkeypatch.setenv("CLOUDLET_REPORT_URL", url)
        try:
            site.round()
            site.does(up="echo password; exit 1")
            site.push()
            site.round()
            site.round()
        finally:
            server.shutdown()
    assert [path for path, _ in reports] == ["/token/0", "/token/1", "/token/1"]
    assert re.fullmatch(rb"school: commit \w{8} has failed; [^\n]*", reports[1][1])
    site.does()
    assert site.round("--retry") == (0, ["2 up"])
    assert ("has not reached" in site.printed, "token" in site.printed) == (True, False)
    monkeypatch.setenv("CLOUDLET_REPORT_URL", "example.org/token")
    assert (site.round("--retry"), "is no URL" in site.printed) == ((1, []), True)
