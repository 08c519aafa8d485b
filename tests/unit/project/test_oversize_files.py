"""Each reader of a user's file refuses one that would exhaust the processor or the memory."""

from subprocess import CompletedProcess

import pytest

from cloudlet import project, shipped_files
from cloudlet.errors import SetupError
from cloudlet.lab_file import lab_files, lab_yaml
from cloudlet.lab_file.lab_location import parse_invocation
from cloudlet.operations import plain_file
from cloudlet.program.stack_files import text_of
from cloudlet.pulumi_run import checkpoint
from cloudlet.simulator.images import needed
from components import compose
from components.compose.model import Build
from components.images.builds import build_context
from components.images.versions import lock_file
from components.images.versions.image_lock import LockError
from components.project.run_log import Log
from components.state import saved_state
from components.storage.folders.app_folder import AppFolder
from components.storage.folders.kept_files import Receipt
from components.storage.folders.receipts import Receipts

ALIASES = "a0: &a0 [x]\n" + "".join(
    f"a{n + 1}: &a{n + 1} [{', '.join([f'*a{n}'] * 9)}]\n" for n in range(11)
)
OVERSIZE = {
    "aliases": (ALIASES, "line 6, column 40: more than 100000 values"),
    "nesting": ("\na: " + "[" * 500 + "]" * 500, "line 2, column 104: nested more than 100 deep"),
    "nesting beyond libyaml's limit": (
        "\na: " + "[" * 5000 + "]" * 5000,
        "line 2, column 1003: nested more than 100 deep",
    ),
    "long alias": (
        f"a: &a {'x' * 100_000}\nb: [{'*a, ' * 200}]",
        r"line 2, column \d+: more than 16 MiB of text",
    ),
}
oversize = pytest.mark.parametrize(("text", "limit"), OVERSIZE.values(), ids=OVERSIZE)


def huge(file):
    with file.open("wb") as sparse:
        sparse.truncate(100_000_000)
    return file


@oversize
def test_a_compose_file_is_refused_with_line_and_limit(text, limit):
    with pytest.raises(compose.ComposeError, match=f"^shop.yml: {limit}"):
        compose.load(text, source="shop.yml", stack="shop", variables={}, read=str)


@oversize
def test_a_lock_file_is_refused_with_line_and_limit(text, limit):
    with pytest.raises(LockError, match=f"^lock.yml: {limit}"):
        lock_file.read(text, source="lock.yml")


@oversize
def test_the_project_file_is_refused_with_line_and_limit(tmp_path, text, limit):
    (tmp_path / "Pulumi.yaml").write_text(text)
    with pytest.raises(SetupError, match=f"Pulumi.yaml: {limit}"):
        parse_invocation(["up"], tmp_path)


@oversize
def test_a_lab_file_is_refused_and_its_other_readers_skip_it(tmp_path, text, limit):
    file = tmp_path / "Pulumi.school.yaml"
    file.write_text(text)
    with pytest.raises(SetupError, match=f"^Pulumi.school.yaml: {limit}"):
        lab_files.check_limits(file)
    assert limit.rpartition(": ")[2] in lab_yaml.mistake(file)
    assert plain_file.settings(file) is None
    assert needed.needed_by(file, tmp_path) == needed.IMAGES
    log = Log("school", lambda: None, file)
    log.write("up", "refused", always=True)
    assert "refused" in log.errors.read_text()


def test_a_huge_lab_file_or_compose_file_is_refused_with_the_limit(tmp_path):
    file = huge(tmp_path / "Pulumi.school.yaml")
    assert "limit of 4 MiB" in lab_yaml.mistake(file)
    with pytest.raises(compose.ComposeError, match=r"^Pulumi.school.yaml: .* limit of 4 MiB"):
        text_of(file, tmp_path)


@pytest.mark.parametrize(
    ("name", "keys"),
    [(".env", ""), ("web.env", ", env_file: web.env"), ("base.yml", ", extends: {file: base.yml}")],
)
def test_a_huge_file_of_an_application_is_refused_with_the_limit(tmp_path, name, keys):
    (tmp_path / "compose.yaml").write_text(f"services: {{web: {{image: shop{keys}}}}}")
    huge(tmp_path / name)
    with pytest.raises(compose.ComposeError, match=f"{name}.* limit of 4 MiB"):
        compose.load_compose(
            ["compose.yaml"], stack="shop", variables={}, disk=AppFolder(tmp_path, tmp_path)
        )


@pytest.mark.parametrize("kind", ["yaml", "json"])
def test_a_deeply_nested_config_with_a_format_is_refused(kind):
    text = f"services: {{a: {{image: a}}}}\nconfigs: {{c: {{file: c, x-cloudlet-format: {kind}}}}}"
    with pytest.raises(compose.ComposeError, match="nested"):
        compose.load(text, source="a.yml", stack="a", variables={}, read=lambda _: "[" * 100_000)


@pytest.mark.parametrize(
    ("env", "command"),
    [("B=" + "$A" * 200, ""), ("B=$A.\n" * 200, ""), ("", "$A" * 200), ("", "$A., " * 200)],
    ids=["one line", "many lines", "one value", "many values"],
)
def test_variables_cannot_expand_a_small_file_beyond_the_limit(tmp_path, env, command):
    (tmp_path / ".env").write_text(f"A={'x' * 100_000}\n{env}")
    (tmp_path / "compose.yaml").write_text(f"services: {{a: {{image: a, command: [{command}]}}}}")
    with pytest.raises(compose.ComposeError, match="more than 16 MiB") as caught:
        compose.load_compose(
            ["compose.yaml"], stack="a", variables={}, disk=AppFolder(tmp_path, tmp_path)
        )
    assert len(caught.value.problems) == 1


def load_service(folder, keys):
    (folder / "compose.yaml").write_text(f"services: {{a: {{image: a, {keys}}}}}")
    disk = AppFolder(folder, folder)
    return compose.load_compose(["compose.yaml"], stack="a", variables={}, disk=disk)


def test_a_huge_list_of_requirements_is_refused_with_the_limit(tmp_path):
    huge(tmp_path / "requirements.txt")
    with pytest.raises(SetupError, match=r"requirements.txt.* limit of 4 MiB"):
        project.write_project(tmp_path)


def test_a_huge_file_is_not_compared_with_the_shipped_one(tmp_path):
    (tmp_path / "stacks").mkdir()
    huge(tmp_path / "stacks/monitoring.yml")
    assert shipped_files.compare(tmp_path) == ([], [])


@pytest.mark.parametrize("name", ["Dockerfile", ".dockerignore"])
def test_a_huge_file_of_a_build_is_refused_with_the_limit(tmp_path, name):
    (tmp_path / "Dockerfile").write_text("FROM scratch")
    (tmp_path / name).write_text("#" * 5_000_000)
    with pytest.raises(build_context.ContextError, match=f"{name}.* limit of 4 MiB"):
        build_context.find(Build(context="."), tmp_path)


DEEP_JSON = "[" * 200_000


def test_a_deeply_nested_state_is_unreadable(tmp_path):
    file = tmp_path / "school.json"
    file.write_text(DEEP_JSON)
    with pytest.raises(saved_state.UnreadableStateError, match="nested too deeply"):
        saved_state.read("school", file, lambda: CompletedProcess([], 0, DEEP_JSON, ""))
    with pytest.raises(SetupError, match="are damaged"):
        checkpoint.restore(file, killed=False)


def test_a_deeply_nested_receipt_allows_no_deletion(tmp_path):
    file = tmp_path / ".cloudlet/mirrors/school/site@.json"
    file.parent.mkdir(parents=True)
    file.write_text(DEEP_JSON)
    assert Receipts(tmp_path, "school").of_volume("site") == Receipt()


@pytest.fixture
def deep_folder(tmp_path):
    (tmp_path / ("d/" * 300)).mkdir(parents=True)
    return tmp_path


@pytest.mark.parametrize("mount", ["./d:/d", "./d:/d:ro"])
def test_a_deeply_nested_mounted_folder_is_refused_with_the_limit(deep_folder, mount):
    with pytest.raises(compose.ComposeError, match="nested more than 256 deep"):
        load_service(deep_folder, f"volumes: ['{mount}']")


def test_a_deeply_nested_build_context_is_refused_with_the_limit(deep_folder):
    (deep_folder / "Dockerfile").write_text("FROM scratch")
    with pytest.raises(build_context.ContextError, match=r'^"d" in .* nested more than 256 deep'):
        build_context.find(Build(context="."), deep_folder)


@pytest.mark.parametrize("number", ["9" * 5000, f"'{'9' * 5000}'"], ids=["plain", "quoted"])
def test_an_endless_number_of_replicas_is_refused(tmp_path, number):
    (tmp_path / "d").mkdir()
    (tmp_path / "d/main.py").write_text("pass")
    with pytest.raises(compose.ComposeError, match="replicas"):
        load_service(tmp_path, f"volumes: ['./d:/d:ro'], deploy: {{replicas: {number}}}")


@pytest.mark.parametrize("entry", ["rebuilt: {shop_web: .inf}", "undone: -.inf"])
def test_an_infinite_time_in_the_lock_file_is_refused(entry):
    with pytest.raises(LockError, match=r"^lock.yml: stacks: is damaged"):
        lock_file.read(f"stacks: {{shop: {{{entry}}}}}", source="lock.yml")
