"""Plants small faults in the modules that guard data, and prints those that no test notices.

mutmut forks once for each mutant, and runs only the tests that call the mutated function.
"""

import argparse
import json
import os
import shutil
import sys
import tempfile
from contextlib import chdir
from pathlib import Path

ROOT = Path(__file__).parents[2]
# Each module with its direct tests in tests/unit. Slower tests would multiply the time.
TESTS = {
    "components/storage/failover/program/protocol.py": ["storage/failover/test_protocol.py"],
    "components/storage/volumes/decision.py": ["storage/volumes/test_decision_steps.py"],
    "components/storage/downgrades/version_check.py": ["storage/downgrades/test_version_check.py"],
    "components/storage/downgrades/image_history.py": ["storage/downgrades/test_version_check.py"],
}
# These also word messages. So only their logic is mutated, on request and without a goal.
SUBJECTS = {
    "deletion": {
        "cloudlet/operations/lifecycle/removals.py": ["operations/lifecycle/test_removals.py"],
        "components/compose/folders/absent_files.py": [
            "compose/folders/test_absent_files.py",
            "storage/folders/test_mirror_plan.py",
            "storage/folders/test_releases.py",
        ],
        "components/storage/folders/kept_files.py": ["storage/folders/test_mirror_plan.py"],
        "components/storage/folders/mirror_plan.py": ["storage/folders/test_mirror_plan.py"],
        "components/storage/files/databases.py": ["storage/folders/test_mirror_plan.py"],
        "components/storage/downgrades/abandoned.py": [
            "storage/downgrades/test_abandoned.py",
            "storage/downgrades/test_data_paths.py",
            "storage/downgrades/test_version_check.py",
        ],
    },
    "restore": {
        "cloudlet/operations/backup/restore_plan.py": [
            "operations/volumes/test_volumes.py",
            "operations/backup/test_newer_data.py",
            "operations/backup/test_restore.py",
        ],
        "components/storage/volumes/decision.py": ["storage/volumes/test_decision_steps.py"],
    },
    "ownership": {
        "components/storage/folders/steps.py": ["storage/folders/test_steps.py"],
        "components/state/identities.py": [
            "library/test_refactoring.py",
            "stacks/test_existing.py",
        ],
        "components/project/ownership.py": ["remote/test_ownership.py"],
    },
    "secrecy": {
        "components/compose/secret_marks.py": [
            "services/specs/test_spec_secrets.py",
            "operations/plan/test_secret_sources.py",
        ],
        "components/images/builds/build_secrets.py": ["images/builds/test_build_secrets.py"],
        "components/base/redaction.py": ["base/test_redaction.py"],
        "components/services/specs/spec_secrets.py": [
            "services/specs/test_spec_secrets.py",
            "operations/plan/test_secret_sources.py",
        ],
    },
}
NOT_LOGIC = ["string.wrap", "string.lower", "string.upper", "argument.removal", "assignment"]
PACKAGES = ["cloudlet", "components", "lab_template", "load_test"]
# With these, messages name make's targets.
OF_CHECKOUT = ["Makefile", "Pulumi.yaml"]
GOAL = 0.95
TESTS_FAILED = 1


def drop_an_operand(node):
    """A forgotten condition is the typical fault of a guard, and mutmut has no operator for it."""
    for kept in (node.left, node.right):
        yield kept.with_changes(lpar=[*node.lpar, *kept.lpar], rpar=[*kept.rpar, *node.rpar])


def copy_sources(modules, folder, left_out):
    """Without pytest's optional plugins, which each mutant would load again."""
    for name in (*PACKAGES, "tests"):
        shutil.copytree(ROOT / name, folder / name, ignore=shutil.ignore_patterns("__pycache__"))
    for name in OF_CHECKOUT:
        shutil.copy(ROOT / name, folder)
    tests = {f"tests/unit/{test}" for own in modules.values() for test in own}
    settings = {
        "source_paths": PACKAGES,
        "also_copy": OF_CHECKOUT,
        "only_mutate": [*modules],
        "disable_mutation_types": left_out,
        "pytest_add_cli_args": [
            *("--tb=no", "--assert=plain", "-p", "no:cacheprovider", "-p", "pytest_timeout"),
            *("-m", "not slow and not integration"),
        ],
        "pytest_add_cli_args_test_selection": sorted(tests),
        # A busy computer must not turn a survivor into a timeout.
        "timeout_constant": 20,
        "use_git_change_detection": False,
    }
    lines = (f"{key} = {json.dumps(value)}" for key, value in settings.items())
    project = (ROOT / "pyproject.toml").read_text()
    (folder / "pyproject.toml").write_text("\n".join([project, "[tool.mutmut]", *lines]))
    os.environ["PYTEST_DISABLE_PLUGIN_AUTOLOAD"] = os.environ["CLOUDLET_TESTS_IN_PLACE"] = "1"


def load_mutmut():
    """It reads the settings of the present folder while it is imported."""
    try:
        import libcst  # noqa: PLC0415
        from mutmut.__main__ import cli  # noqa: PLC0415
        from mutmut.mutation.mutators import mutation_operators  # noqa: PLC0415
    except ModuleNotFoundError:
        sys.exit("first run: .venv/bin/pip install --no-deps -r tests/mutation/requirements.txt")
    mutation_operators.append((libcst.BooleanOperation, "operator.operand", drop_an_operand))
    return lambda *words: cli.main(words, standalone_mode=False)


def report(module, mutmut):
    """Returns whether the tests reach the goal. Only a failed test counts as a kill."""
    codes = json.loads(Path(f"mutants/{module}.meta").read_text())["exit_code_by_key"]
    tried = [name for name, code in codes.items() if code is not None]
    survivors = [name for name in tried if codes[name] != TESTS_FAILED]
    for name in survivors:
        mutmut("show", name)
    killed = len(tried) - len(survivors)
    print(f"{module}: the tests kill {killed} of {len(tried)} mutants")
    return killed >= GOAL * len(tried)


def main():
    names = {Path(module).stem: module for module in TESTS}
    parser = argparse.ArgumentParser(prog="python -m tests.mutation", description=__doc__)
    parser.add_argument("--module", choices=names, action="append", help="default: all")
    parser.add_argument("--subject", choices=SUBJECTS, action="append", help="in place of these")
    parser.add_argument("--jobs", type=int, default=os.cpu_count())
    parser.add_argument("mutants", nargs="*", help="names or patterns, such as '*may_serve*'")
    options = parser.parse_args()
    modules = {names[name]: TESTS[names[name]] for name in options.module or names}
    if options.subject:
        modules = {file: own for it in options.subject for file, own in SUBJECTS[it].items()}
    with tempfile.TemporaryDirectory() as folder, chdir(folder):
        copy_sources(modules, Path(folder), NOT_LOGIC if options.subject else [])
        # The tests must find their helpers in the copy, too.
        sys.path[:] = [it for it in sys.path if it != str(ROOT)]
        del sys.modules["tests"]
        mutmut = load_mutmut()
        mutmut("run", "--max-children", str(options.jobs), *options.mutants)
        reached = [report(module, mutmut) for module in modules]
    return 0 if all(reached) or options.subject else 1


if __name__ == "__main__":
    sys.exit(main())
