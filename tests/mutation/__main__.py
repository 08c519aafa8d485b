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
# Each module with its direct tests. Slower tests would add little, and multiply the time.
TESTS = {
    "components/failover/protocol.py": ["tests/unit/failover/test_protocol.py"],
    "components/volumes/decision.py": ["tests/unit/volumes/test_decision_steps.py"],
    "components/volumes/version_check.py": ["tests/unit/volumes/test_version_check.py"],
    "components/volumes/image_history.py": ["tests/unit/volumes/test_version_check.py"],
}
HELPERS = ["tests/unit/volume_scans.py"]
GOAL = 0.95
TESTS_FAILED = 1


def drop_an_operand(node):
    """A forgotten condition is the typical fault of a guard, and mutmut has no operator for it."""
    for kept in (node.left, node.right):
        yield kept.with_changes(lpar=[*node.lpar, *kept.lpar], rpar=[*kept.rpar, *node.rpar])


def copy_sources(modules, folder):
    """Without the checkout's conftest files and plugins, which each mutant would load again."""
    shutil.copytree(ROOT / "components", folder / "components")
    (folder / "tests").mkdir()
    for file in [*HELPERS, *(test for module in modules for test in TESTS[module])]:
        shutil.copy(ROOT / file, folder / "tests")
    settings = {
        "source_paths": ["components"],
        "only_mutate": modules,
        "pytest_add_cli_args": ["--tb=no", "--assert=plain", "-p", "no:cacheprovider"],
        "pytest_add_cli_args_test_selection": ["tests"],
        # A busy computer must not turn a survivor into a timeout.
        "timeout_constant": 20,
        "use_git_change_detection": False,
    }
    lines = (f"{key} = {json.dumps(value)}" for key, value in settings.items())
    (folder / "pyproject.toml").write_text("\n".join(["[tool.mutmut]", *lines]))
    os.environ["PYTEST_DISABLE_PLUGIN_AUTOLOAD"] = "1"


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
    parser.add_argument("--jobs", type=int, default=os.cpu_count())
    parser.add_argument("mutants", nargs="*", help="names or patterns, such as '*may_serve*'")
    options = parser.parse_args()
    modules = [names[name] for name in options.module or names]
    with tempfile.TemporaryDirectory() as folder, chdir(folder):
        copy_sources(modules, Path(folder))
        mutmut = load_mutmut()
        mutmut("run", "--max-children", str(options.jobs), *options.mutants)
        reached = [report(module, mutmut) for module in modules]
    return 0 if all(reached) else 1


if __name__ == "__main__":
    sys.exit(main())
