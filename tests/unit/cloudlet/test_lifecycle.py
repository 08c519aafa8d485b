"""How a lab is made, read and taken away, by `make` and by `cloudlet` alike."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from cloudlet import lifecycle
from cloudlet.errors import SetupError
from cloudlet.operations.errors import OperationError
from cloudlet.operations.lifecycle import after_up
from cloudlet.operations.plan import limited
from cloudlet.simulator import commands as simulator
from components.project.layout import Layout
from components.project.run_limit import Limit, parse
from components.project.run_options import RunOptions

OUTPUTS = '{"pages": {"The shop": "http://h:8888"}}'


class Commands:
    """What was run, in its order; `fails` are commands of Pulumi with their exit codes."""

    def __init__(self) -> None:
        self.run: list[str] = []
        self.fails: dict[str, int] = {}

    def pulumi(self, *arguments: str, watch=None) -> int:
        self.run.append(arguments[0])
        return self.fails.get(arguments[0], 0)


@pytest.fixture
def commands(monkeypatch: pytest.MonkeyPatch) -> Commands:
    made = Commands()
    monkeypatch.setattr(lifecycle, "pulumi", made.pulumi)
    monkeypatch.setattr(simulator, "up", lambda *_: made.run.append("lab up"))
    monkeypatch.setattr(simulator, "down", lambda *_, **__: made.run.append("lab down"))
    monkeypatch.setattr(after_up, "show", lambda *_: print(OUTPUTS) or 0)
    monkeypatch.setattr(lifecycle.PulumiStack, "resources", lambda _: [])
    monkeypatch.delenv("PULUMI_BACKEND_URL", raising=False)
    return made


def test_the_dev_lab_has_its_phones_first_and_others_have_real_ones(commands: Commands) -> None:
    assert lifecycle.up("dev") == 0
    assert commands.run == ["lab up", "up"]
    assert lifecycle.up("school") == 0
    assert commands.run == ["lab up", "up", "up"]


def test_up_fails_if_its_last_check_does(commands: Commands, monkeypatch) -> None:
    monkeypatch.setattr(after_up, "show", lambda *_: 1)
    assert lifecycle.up("school") == 1


def test_an_up_ends_with_where_to_look_and_a_failed_one_with_its_error(
    commands: Commands, capsys: pytest.CaptureFixture[str]
) -> None:
    lifecycle.up("school")
    assert "http://h:8888" in capsys.readouterr().out
    commands.fails = {"up": 255}
    assert lifecycle.up("school") == 255
    assert capsys.readouterr().out == ""


@pytest.mark.parametrize(
    ("status", "before_up", "ends"), [(1, False, 1), (1, True, 0), (130, True, 130)]
)
def test_what_a_refresh_could_not_read_is_left_to_the_up_that_follows(
    commands: Commands, status: int, before_up: bool, ends: int
) -> None:
    """The only manager's Docker is stopped, say: `up` is what starts it."""
    commands.fails = {"refresh": status}
    assert lifecycle.refresh("dev", before_up=before_up) == ends


def test_down_takes_the_phones_last_and_needs_a_lab(
    commands: Commands, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    layout = Layout(root=tmp_path)
    assert lifecycle.down(layout, "dev") == 0
    assert capsys.readouterr().out == "There is no lab to remove\n"
    layout.state.mkdir(parents=True)
    commands.fails = {"destroy": 1}
    assert lifecycle.down(layout, "dev") == 1
    assert commands.run == ["destroy"]
    commands.fails = {}
    assert lifecycle.down(layout, "dev") == 0
    assert commands.run == ["destroy", "destroy", "lab down"]


def test_down_removes_the_phones_of_a_first_up_that_got_no_pulumi(commands, tmp_path) -> None:
    layout = Layout(root=tmp_path)
    (layout.generated / "labs" / "dev").mkdir(parents=True)
    assert lifecycle.down(layout, "school") == 0
    assert commands.run == []
    assert lifecycle.down(layout, "dev") == 0
    assert commands.run == ["lab down"]


def test_down_forgets_the_host_keys_of_simulated_phones_only(
    commands: Commands,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
) -> None:
    """Where `adopt` wrote them, the next `up` would stop at new phones with other keys."""
    layout = Layout(root=tmp_path)
    layout.state.mkdir(parents=True)
    (tmp_path / "Pulumi.dev.yaml").write_text("""
config:
  cloudlet:phones:
    phone-1: {ssh: {host: 127.0.0.1, port: 2201}, hostKey: ssh-ed25519 AAAA}
    phone-2: {ssh: {host: 127.0.0.1, port: 2202}}
    real: {address: 192.168.8.12, hostKey: ssh-ed25519 BBBB}
    tunnel: {ssh: {host: 127.0.0.1, port: 22}, hostKey: ssh-ed25519 CCCC}
""")
    monkeypatch.setattr(lifecycle.PulumiStack, "unset", lambda *_: commands.pulumi("config"))
    monkeypatch.setattr(lifecycle, "lab_folder", lambda: tmp_path)
    assert lifecycle.down(layout, "dev") == 0
    assert commands.run == ["destroy", "lab down", "config"]
    assert "Pulumi.dev.yaml: removed phones.phone-1.hostKey," in capsys.readouterr().out
    commands.fails = {"destroy": 1}
    assert lifecycle.down(layout, "dev") == 1
    assert commands.run[3:] == ["destroy"], "the phones are still there"


@pytest.mark.parametrize("end", [".json", ".json.gz", ".json.zst"])
@pytest.mark.parametrize("project", ["cloudlet", "drawer"])
def test_clean_keeps_the_state_of_other_labs(
    commands: Commands, tmp_path: Path, project: str, end: str
) -> None:
    layout = Layout(root=tmp_path)
    stacks = layout.state / ".pulumi" / "stacks" / project
    stacks.mkdir(parents=True)
    (stacks / "dev.json").touch()
    (layout.generated / "labs/dev").mkdir(parents=True)
    state = stacks / f"school{end}"
    state.touch()
    with pytest.raises(SetupError, match=f"school{end}"):
        lifecycle.clean(layout)
    assert state.exists()
    state.unlink()
    assert lifecycle.clean(layout) == 0
    assert not layout.generated.exists()


@pytest.mark.parametrize(
    ("has_terminal", "yes", "answer", "runs"),
    [
        (True, False, "yes", ["held", "deployed"]),
        (True, False, "no", ["held"]),
        (True, True, "no", ["deployed"]),
        (False, False, "no", ["deployed"]),
    ],
)
def test_only_a_person_is_asked_the_programs_question(monkeypatch, has_terminal, yes, answer, runs):
    seen = []

    def pulumi(*_, watch):
        if file := watch.options.question_file:
            Path(file).write_text("An older version?")
        seen.append("held" if file else "deployed")
        return int(bool(file))

    monkeypatch.setattr(lifecycle, "pulumi", pulumi)
    monkeypatch.setattr("sys.stdin.isatty", lambda: has_terminal)
    monkeypatch.setattr("builtins.input", lambda _: answer)
    assert (lifecycle.deploy("school", yes=yes), seen) == (int("deployed" not in runs), runs)


@pytest.fixture
def runs(monkeypatch):
    """The arguments and options of each run of Pulumi."""
    seen = []
    monkeypatch.setattr("sys.stdin.isatty", lambda: False)
    monkeypatch.setattr(
        lifecycle, "pulumi", lambda *words, watch: seen.append((words, watch.options)) or 0
    )
    return seen


def test_the_deployment_of_an_application_leaves_other_edits_out(monkeypatch, runs, capsys):
    def prepare(_lab, names):
        limit = Limit(stacks=names, declared=names)
        return limited.LimitedRun(limit=limit, arguments=["--exclude=a"], plan=None, waiting=["a"])

    monkeypatch.setattr(limited, "prepare", prepare)
    assert lifecycle.deploy("school", RunOptions(updating="notes"), app="notes") == 0
    ((words, options),) = runs
    assert (words[-1], options.updating) == ("--exclude=a", "notes")
    assert parse(options.limit).waits("a")
    assert "The edits of a wait" in capsys.readouterr().out


def test_an_application_that_cannot_be_deployed_alone_changes_nothing(monkeypatch, runs, capsys):
    def refuse(*_):
        raise OperationError("notes cannot be deployed alone")

    monkeypatch.setattr(limited, "prepare", refuse)
    assert (lifecycle.deploy("school", app="notes"), runs) == (1, [])
    assert "cannot be deployed alone" in capsys.readouterr().err


def with_state(root, name, resources):
    layout = Layout(root=root)
    file = layout.state / ".pulumi/stacks" / name
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(json.dumps({"checkpoint": {"latest": {"resources": resources}}}))
    return layout


@pytest.mark.parametrize("name", ["cloudlet/school.json", "school.json"])
def test_down_is_enough_to_let_clean_remove_a_labs_state(commands, tmp_path, name):
    with pytest.raises(SetupError, match="down") as refusal:
        lifecycle.clean(with_state(tmp_path, name, [{"urn": "phone"}]))
    assert "stack rm" not in str(refusal.value)
    assert lifecycle.clean(with_state(tmp_path, name, [])) == 0


@pytest.mark.parametrize("is_own", [True, False])
def test_clean_destroys_no_dev_that_the_simulator_did_not_make(
    commands, tmp_path, monkeypatch, is_own
):
    monkeypatch.setattr("components.project.selection.is_own_program", lambda: is_own)
    monkeypatch.setenv("PULUMI_BACKEND_URL", (tmp_path / "shared").as_uri())
    assert (lifecycle.clean(Layout(root=tmp_path)), commands.run) == (0, [])
    with pytest.raises(SetupError, match=r"dev\.json"):
        lifecycle.clean(with_state(tmp_path, "own/dev.json", [{"urn": "phone"}]))


def test_clean_keeps_the_generated_pins_and_their_gitignore(commands, tmp_path, capsys):
    generated, kept = tmp_path / ".cloudlet", [".gitignore", "pins/phone-1-0a"]
    for name in (*kept, "logs/up.log", "report"):
        (generated / name).parent.mkdir(parents=True, exist_ok=True)
        (generated / name).touch()
    assert lifecycle.clean(Layout(root=tmp_path)) == 0
    assert {*generated.rglob("*")} == {generated / name for name in (*kept, "pins")}
    assert "pins stays" in capsys.readouterr().out


def test_clean_keeps_the_file_of_an_interrupted_passphrase_change(commands, tmp_path):
    waiting = tmp_path / ".cloudlet/drafts/Pulumi.school.yaml.new-passphrase"
    waiting.parent.mkdir(parents=True)
    waiting.touch()
    with pytest.raises(SetupError, match=r"preview.*school"):
        lifecycle.clean(Layout(root=tmp_path))
    assert waiting.exists()
