"""The long suites in a small checkout, whose Python notes each part instead of testing it."""

from __future__ import annotations

import os
import re
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path
from types import SimpleNamespace

import pytest

from cloudlet.toolchain import launchers
from components.project.layout import current_layout
from tests import last_passes, long_run, parts, promises

ROOT = Path(__file__).parents[3]
# The file on-PART says what the part does.
PYTEST = """#!/bin/sh
for last; do :; done
echo "${last##*/}" >>.cloudlet/ran
[ ! -e ".cloudlet/on-${last##*/}" ] || . "./.cloudlet/on-${last##*/}"
"""
FILES = {
    ".gitignore": ".cloudlet\n.venv\n",
    "source.py": "",
    "tests/unit/test_it.py": "",
    "docs/page.md": "",
    "docs/Pulumi.schema.json": "",
    "tests/support/lab/pages.py": 'PAGE = ROOT / "docs" / "page.md"',
    "tests/support/lab/steps.py": "from tests.support.lab.pages import PAGE",
    "tests/lab/docs/manual/test_it.py": "from tests.support.lab import steps",
    "tests/lab/swarm/power/test_it.py": '"""As docs/page.md says."""',
    "tests/lab/swarm/swarm/test_it.py": "",
}
ALL = ["unit", "manual", "power", "swarm"]


@pytest.fixture
def run(tmp_path, monkeypatch, capsys):
    """Returns the exit code, the parts that ran, and the rest of each part's row."""
    for name, text in (FILES | {".cloudlet/python": PYTEST}).items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("PYTEST_ADDOPTS", raising=False)
    subprocess.run(["git", "init", "-q"], check=True)
    python = tmp_path / ".cloudlet/python"
    python.chmod(0o755)
    monkeypatch.setattr(sys, "executable", str(python))

    def once(*words):
        ran = Path(".cloudlet/ran")
        ran.write_text("")
        code = long_run.main(["--unit", ".cloudlet/python tests/unit", *words])
        rows = re.findall(
            r"^(\w+) +((?:passed|failed|not run) .*)", capsys.readouterr().out, re.MULTILINE
        )
        return code, ran.read_text().split(), {part: row for part, row in rows if part in ALL}

    return once


def words(rows):
    return [re.match("passed|failed|not run", rows[part])[0] for part in ALL]


@pytest.mark.integration
def test_a_run_goes_on_after_ctrl_c_and_a_failure_stops_no_other_part(run, request):
    # A shell starts its background jobs with this signal ignored.
    before = signal.signal(signal.SIGINT, signal.default_int_handler)
    request.addfinalizer(lambda: signal.signal(signal.SIGINT, before))
    Path(".cloudlet/on-manual").write_text("exit 1")
    Path(".cloudlet/on-power").write_text("sleep 1; kill -INT $PPID; exit 2")
    code, ran, rows = run()
    assert (code, ran, words(rows)) == (130, ALL[:3], ["passed", "failed", "not run", "not run"])
    Path(".cloudlet/on-power").unlink()
    code, ran, rows = run()
    assert (code, ran, words(rows)) == (1, ALL[2:], ["passed", "failed", "passed", "passed"])


@pytest.mark.integration
def test_a_named_part_always_runs_and_a_repeat_hides_no_failure(run):
    Path(".cloudlet/on-swarm").write_text("exit 1")
    assert run("swarm", "power")[:2] == (1, ["swarm", "power"])
    assert run("power")[:2] == (0, ["power"])
    Path(".cloudlet/on-swarm").unlink()
    code, _, rows = run("swarm")
    assert (code, words(rows)) == (0, ["not run", "not run", "passed", "passed"])
    assert [part for part in ALL if "earlier failures on this source: 1" in rows[part]] == ["swarm"]


@pytest.mark.parametrize(
    ("name", "expected"),
    [("docs", ["manual"]), ("swarm", ["swarm"]), ("swarm/", ["power", "swarm"])],
)
@pytest.mark.integration
def test_a_subject_runs_its_parts_unless_a_part_has_its_name(run, name, expected):
    assert run(name)[:2] == (0, expected)


def test_the_lists_of_parts_name_only_parts_that_exist(monkeypatch):
    monkeypatch.chdir(ROOT)
    assert {*parts.SOAK, *parts.ALONE} - {*parts.parts()} == set()


def test_each_mark_names_a_known_promise():
    assert promises.marked(ROOT / "tests") - set(promises.PROMISES) == set()


def test_marks_are_found_on_files_and_functions_and_a_variable_is_no_promise(tmp_path):
    (tmp_path / "test_it.py").write_text(
        'pytestmark = [pytest.mark.promise("wifi", "mesh")]\n'
        '# pytest.mark.promise("down")\n'
        "@pytest.mark.promise(NAME)\ndef test_it(): ..."
    )
    assert promises.marked(tmp_path) == {"wifi", "mesh", "NAME"}


def test_no_lab_test_imports_a_file_that_its_result_does_not_depend_on():
    private = re.compile(r"^ *(from|import) tests\.(unit|.*\b(test_|conftest))", re.MULTILINE)
    files = (ROOT / "tests/lab").rglob("*.py")
    assert [file for file in files if private.search(file.read_text())] == []


@pytest.mark.integration
def test_a_part_runs_once_although_several_names_include_it(run):
    assert run("swarm/", "power")[:2] == (0, ["power", "swarm"])


@pytest.mark.parametrize("given", [["unit", "swram"], ["--suite=soak", "unit"]])
@pytest.mark.integration
def test_a_part_that_the_suite_lacks_is_refused_before_any_part_runs(run, capsys, given):
    with pytest.raises(SystemExit, match="2"):
        run(*given)
    assert f"has no part or subject {given[1]}; write one of" in capsys.readouterr().err
    assert not Path(".cloudlet/ran").read_text()


@pytest.mark.parametrize(
    ("name", "advice"),
    [("unit", "`make test-long PART=unit` runs it"), ("swarm", "write PART=swarm/")],
)
@pytest.mark.integration
def test_a_part_of_a_different_suite_gets_a_command_that_works(
    run, capsys, monkeypatch, name, advice
):
    monkeypatch.setattr(long_run, "SOAK", ("power",))
    with pytest.raises(SystemExit, match="2"):
        run("--suite=soak", name)
    assert advice in capsys.readouterr().err


@pytest.mark.integration
def test_the_soak_suite_runs_only_series_and_the_long_suite_keeps_their_results(run, monkeypatch):
    monkeypatch.setattr(long_run, "SOAK", ("power",))
    assert run("--suite=soak")[:2] == (0, ["power"])
    assert run()[:2] == (0, ["unit", "manual", "swarm"])


@pytest.fixture
def release(run, monkeypatch):
    """The release suite, in which the parts power and swarm each prove a promise."""
    monkeypatch.setattr(promises, "PROMISES", {"power": "It boots", "swarm": "It joins"})
    monkeypatch.setenv("CLOUDLET_TEST_LAB", "mine")
    for part in promises.PROMISES:
        Path(f"tests/lab/swarm/{part}/test_it.py").write_text(f"pytest.mark.promise('{part}')")
    return lambda *names: run("--suite=release", *names)


@pytest.mark.integration
def test_two_release_labs_run_at_once_each_with_its_own_name_and_log(release):
    for part, other in (("power", "swarm"), ("swarm", "power")):
        Path(f".cloudlet/on-{part}").write_text(
            'echo "$CLOUDLET_TEST_LAB $*"\n'
            f"timeout 60 sh -c 'until grep -q {other} .cloudlet/ran; do sleep 0.1; done'"
        )
    code, ran, _ = release()
    assert (code, sorted(ran)) == (0, ["down", "down", "power", "swarm", "unit"])
    assert ran[-2:] == ["down", "down"]
    for part, lab in (("power", "mine"), ("swarm", "mine-1")):
        log = (long_run.LOGS / f"{part}.log").read_text()
        assert log == f"{lab} -m pytest -v -m promise tests/lab/swarm/{part}\n"


@pytest.mark.integration
def test_the_release_suite_begins_with_the_lab_that_took_longest(release):
    Path(".cloudlet/on-swarm").write_text("sleep 0.5")
    assert release()[0] == 0
    suite = long_run.Suite(name="release", unit_command="")
    assert suite.in_order(["power", "swarm", "new", "unit"]) == ["unit", "new", "swarm", "power"]


@pytest.mark.integration
def test_no_release_lab_runs_beside_emulated_phones(release, monkeypatch):
    monkeypatch.setattr(long_run, "ALONE", ("unit", "swarm"))
    Path(".cloudlet/on-swarm").write_text("sleep 0.5; echo ended >>.cloudlet/ran")
    assert release()[:2] == (0, ["unit", "swarm", "ended", "power", "down"])


@pytest.mark.integration
def test_after_a_fix_of_a_test_the_release_suite_repeats_only_its_lab(release, run):
    Path(".cloudlet/on-swarm").write_text("exit 1")
    assert release()[0] == 1
    Path(".cloudlet/on-swarm").unlink()
    assert release()[:2] == (1, [])
    Path("tests/lab/swarm/swarm/test_it.py").write_text("pytest.mark.promise('swarm')  # fixed")
    assert release()[:2] == (0, ["swarm", "down"])
    assert run()[:2] == (0, ALL)


@pytest.mark.integration
def test_the_release_suite_fails_and_names_a_promise_without_a_scenario(release):
    promises.PROMISES["wifi"] = "It connects"
    code, _, rows = release()
    assert (code, {row.split()[0] for row in rows.values()}) == (1, {"passed"})
    *_, row, count = long_run.summary(long_run.Suite(name="release", unit_command=""), {})
    assert row.split() == ["wifi", "It", "connects"]
    assert count.startswith("1 of 3 promises have no scenario")
    assert release("power")[:2] == (0, ["power", "down"])


def test_no_two_parts_of_this_checkout_have_one_name_and_each_lab_test_is_in_a_part(monkeypatch):
    monkeypatch.chdir(ROOT)
    with_tests = {file.parent for file in parts.LAB_TESTS.rglob("test_*.py")}
    assert with_tests | {parts.SIMULATION} == set(parts.folders().values())


@pytest.mark.parametrize(
    ("edited", "again"),
    [
        (".cloudlet/other", []),
        ("docs/page.md", ["unit", "manual"]),
        ("README.md", ["unit", "manual"]),
        ("docs/Pulumi.schema.json", ALL),
        ("source.py", ALL),
        ("new.py", ALL),
        (".cloudlet/test-long.json", ALL),
        ("tests/support/lab/new.py", ALL),
        ("tests/lab/swarm/power/stack.yml", ALL),
        ("tests/lab/swarm/power/test_it.py", ["power"]),
        ("tests/lab/swarm/power/conftest.py", ["power"]),
        ("tests/unit/test_it.py", ["unit"]),
    ],
)
@pytest.mark.integration
def test_an_edit_repeats_only_the_parts_that_it_can_affect(run, edited, again):
    assert run()[:2] == (0, ALL)
    Path(edited).write_text("new")
    assert run()[:2] == (0, again)


@pytest.mark.integration
def test_a_part_during_which_the_source_changed_has_no_result(run):
    Path(".cloudlet/on-swarm").write_text("echo new >source.py")
    code, _, rows = run()
    assert (code, words(rows)) == (1, ["not run"] * 4)


@pytest.mark.integration
def test_the_lab_that_another_part_writes_into_the_checkout_discards_no_result(run):
    written = "mkdir -p stacks; touch Pulumi.test.yaml stacks/test.lock.yml"
    Path(".cloudlet/on-swarm").write_text(written)
    code, _, rows = run()
    assert (code, words(rows)) == (0, ["passed"] * 4)


def test_in_this_checkout_the_manuals_parts_read_docs_and_the_swarms_part_does_not(monkeypatch):
    monkeypatch.chdir(ROOT)
    assert all(map(parts.reads_docs, ("manual", "releases", "shared_names")))
    assert not parts.reads_docs("shared_members")


@pytest.mark.integration
def test_make_hands_on_the_parts_and_the_command_for_unit_tests(tmp_path):
    (tmp_path / "tests").mkdir()
    for file in ("Makefile", "tests/rules.mk"):
        shutil.copy(ROOT / file, tmp_path / file)
    command = ["make", "-s", "--old-file=ready-tests", "test-long", "PART=swarm unit names names/"]
    python = tmp_path / ".venv/bin/python"
    python.parent.mkdir(parents=True)
    python.write_text('#!/bin/sh\nprintf %s, "$@"\n')
    python.chmod(0o755)
    environment = {"PATH": os.environ["PATH"]}
    words = subprocess.check_output(command, cwd=tmp_path, env=environment, text=True)
    assert re.fullmatch(
        r"-m,tests\.long_run,--unit,.* -m pytest .*tests/unit,swarm,unit,names,names/,", words
    )


def commit(year=2020):
    """Commits a new version of the code, and returns its id."""
    Path("source.py").write_text(str(year))
    git = ["git", "-c", "user.name=test", "-c", "user.email=test@example.org"]
    environment = os.environ | {"GIT_COMMITTER_DATE": f"{year}-01-01T00:00:00Z"}
    for command in (["add", "."], ["commit", "-qm", "edit"]):
        subprocess.run([*git, *command], env=environment, check=True)
    return subprocess.check_output(["git", "rev-parse", "HEAD"], text=True)[:12]


@pytest.mark.integration
def test_each_part_keeps_the_commit_on_which_it_last_passed(run):
    first = commit(2020)
    assert run()[:2] == (0, ALL)
    second = commit(2021)
    Path(".cloudlet/on-power").write_text("exit 1")
    assert run()[:2] == (1, ALL)
    commits = {part: last.commit for part, last in last_passes.read().items()}
    assert commits == dict.fromkeys(ALL, second) | {"power": first}


@pytest.mark.integration
def test_a_pass_says_whether_it_was_on_the_official_plugins(run):
    commit(2020)
    plugin = Path(".cloudlet/bin/pulumi-language-python")
    plugin.parent.mkdir(parents=True)
    plugin.write_bytes(b"\x7fELF")
    run()
    launchers.write(plugin, "language_host", current_layout())
    run("power")
    plugins = {part: last.plugins for part, last in last_passes.read().items()}
    assert plugins == dict.fromkeys(ALL, "official") | {"power": "stand-ins"}


@pytest.mark.parametrize("edited", ["source.py", "new.py"])
@pytest.mark.integration
def test_a_pass_of_uncommitted_code_is_no_pass_of_a_commit(run, edited):
    commit()
    Path(edited).write_text("new")
    assert (run("power")[0], last_passes.read()) == (0, {})


@pytest.mark.integration
def test_a_pass_of_only_some_tests_is_no_pass_of_their_part(run, release, monkeypatch):
    commit()
    assert release("power")[0] == 0
    monkeypatch.setenv("PYTEST_ADDOPTS", "-k one")
    assert (run("power")[0], last_passes.read()) == (0, {})


@pytest.mark.parametrize(("body", "recorded"), [("pytest.skip()", []), ("pass", ["power"])])
@pytest.mark.integration
def test_a_part_whose_tests_were_all_skipped_has_not_passed(run, body, recorded):
    Path("tests/lab/swarm/power/test_it.py").write_text(f"import pytest\ndef test(): {body}")
    Path(".cloudlet/on-power").write_text(
        f'PYTEST_DISABLE_PLUGIN_AUTOLOAD=1 "{sys.prefix}/bin/python" -B "$@"'
    )
    commit()
    assert (run("power")[0], [*last_passes.read()]) == (0, recorded)


@pytest.mark.parametrize(
    ("minutes", "expected"),
    [
        (100, ["power", "swarm", "unit", "manual"]),
        (35, ["power", "swarm", "manual"]),
        (15, ["power"]),
    ],
)
@pytest.mark.integration
def test_a_budget_goes_to_the_parts_that_passed_longest_ago(run, monkeypatch, minutes, expected):
    def ten_minutes_for_each_part():
        return 600 * len(Path(".cloudlet/ran").read_text().split())

    clock = SimpleNamespace(monotonic=ten_minutes_for_each_part, sleep=time.sleep)
    monkeypatch.setattr(long_run, "time", clock)
    for part, year, seconds in (("swarm", 2020, 600), ("unit", 2021, 3000), ("manual", 2022, 600)):
        last_passes.record(part, commit(year), seconds)
    assert run(f"--minutes={minutes}")[:2] == (0, expected)


@pytest.mark.integration
def test_small_budgets_reach_every_part_in_turn_and_hide_no_failure(run):
    old = commit(2020)
    for part in ALL:
        last_passes.record(part, old, 3000)
    commit(2021)
    Path(".cloudlet/on-power").write_text("exit 1")
    runs = [run("--minutes=1")[:2] for _ in ALL]
    assert runs == [(0, ["unit"]), (0, ["manual"]), (1, ["power"]), (1, ["swarm"])]
