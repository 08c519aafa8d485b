"""The parts of the long tests, and the files that the result of each part depends on.

A part is a folder tests/lab/SUBJECT/PART, tests/simulation or tests/unit.

The Makefile runs this module to check PART before it installs anything, so it needs only the
standard library of Python 3.9.
"""

from __future__ import annotations

import ast
import hashlib
import os
import re
import subprocess
import sys
from functools import cache
from pathlib import Path

LAB_TESTS = Path("tests/lab")
SIMULATION = Path("tests/simulation")
UNIT_TESTS = Path("tests/unit")
UNIT = "unit"
# Series and campaigns.
SOAK = (
    "campaign",
    "database_drops",
    "drops",
    "no_symptoms",
    "owner",
    "shop",
    "simulation",
    "slow_phones",
    "standby_drops",
    "standby_kills",
)
# The unit tests use all cores, and emulated phones answer too late on a busy computer.
ALONE = (UNIT, "arm", "mesh", "standby_mesh", "virtual", "zram")
# For a released SUBJECT/PART, the tests that have left its folder: FILE or FILE::SCENARIO.
MOVED: dict[str, tuple[str, ...]] = {
    "backup/off_site": ("tests/lab/backup/shared_backups/test_off_site.py",),
    "backup/restore": (
        "tests/lab/backup/shared_backups/test_backup_file.py",
        "tests/lab/backup/shared_backups/test_copies.py",
        "tests/lab/backup/shared_backups/test_last_phone.py",
    ),
    "catalogue/apps": (
        "tests/lab/stacks/shared_stacks/test_compose_folders.py",
        "tests/lab/stacks/shared_stacks/test_rollout.py",
        "tests/lab/volumes/shared_volumes/test_real_applications.py",
        "tests/lab/catalogue/shared_apps/test_catalogue.py",
        "tests/lab/catalogue/shared_apps/test_one_application.py",
        "tests/lab/catalogue/shared_apps/test_updates.py",
    ),
    "failover/newest_copy": (
        "tests/lab/failover/shared_failover/test_blank_phones.py",
        "tests/lab/failover/shared_failover/test_dropped_volumes.py",
        "tests/lab/failover/shared_failover/test_former_primary.py",
        "tests/lab/failover/shared_failover/test_lost_primary.py",
        "tests/lab/failover/shared_failover/test_switchover.py::TestAVolumeWithoutFailoverMoves",
    ),
    "failover/standby_costs": (
        "tests/lab/failover/shared_failover/test_at_rest.py",
        "tests/lab/failover/shared_failover/test_blank_phones.py",
        "tests/lab/failover/shared_failover/test_stores.py",
    ),
    "failover/standby_health": (
        "tests/lab/failover/shared_failover/test_dropped_volumes.py",
        "tests/lab/failover/shared_failover/test_lost_primary.py",
        "tests/lab/failover/shared_failover/test_programs.py",
        "tests/lab/failover/shared_failover/test_stores.py",
    ),
    "failover/standby_splits": (
        "tests/lab/failover/shared_failover/test_splits.py",
        "tests/lab/failover/shared_failover/test_stores.py",
    ),
    "failover/standby_updates": ("tests/lab/failover/shared_failover/test_protected_updates.py",),
    "images/images": (
        "tests/lab/images/shared_images/test_builds.py",
        "tests/lab/images/shared_images/test_downloads.py",
        "tests/lab/images/shared_images/test_private_registries.py",
        "tests/lab/images/shared_images/test_registry_faults.py",
    ),
    "lifecycle/dead_phones": (
        "tests/lab/swarm/shared_members/test_down.py",
        "tests/lab/swarm/shared_members/test_lost_quorum.py",
        "tests/lab/swarm/shared_members/test_members.py::TestTheFirstManagerAndTheWorkerDie",
    ),
    "lifecycle/drift": ("tests/lab/lifecycle/shared_lifecycle/test_drift.py",),
    "lifecycle/killed_up": (
        "tests/lab/lifecycle/shared_lifecycle/test_interrupted_commands.py",
        "tests/lab/lifecycle/shared_lifecycle/test_killed_up.py",
        "tests/lab/lifecycle/shared_lifecycle/test_lost_state.py",
        "tests/lab/lifecycle/shared_lifecycle/test_two_admins.py::TestTwoRunsAtOnce",
    ),
    "lifecycle/lifecycle": (
        "tests/lab/phones/shared_phones/test_first_failures.py",
        "tests/lab/lifecycle/shared_lifecycle/test_interrupted_commands.py",
        "tests/lab/lifecycle/shared_lifecycle/test_one_phone.py",
    ),
    "lifecycle/repairs": (
        "tests/lab/phones/shared_phones/test_phone_upgrades.py",
        "tests/lab/backup/shared_backups/test_backup_file.py::TestBlankPhones",
        "tests/lab/swarm/shared_members/test_down.py::TestDownWithoutTheFirstManagerAndTheWorker",
        "tests/lab/swarm/shared_members/test_floating_address.py",
        "tests/lab/swarm/shared_members/test_lost_quorum.py",
        "tests/lab/swarm/shared_members/test_members.py::TestTheFirstManagerAndTheWorkerDie",
        "tests/lab/swarm/shared_members/test_members.py::TestTheFirstUp",
    ),
    "lifecycle/taking_over": (
        "tests/lab/lifecycle/shared_lifecycle/test_lost_state.py",
        "tests/lab/lifecycle/shared_lifecycle/test_made_by_hand.py",
        "tests/lab/lifecycle/shared_lifecycle/test_two_admins.py",
    ),
    "monitoring/advice": (
        "tests/lab/monitoring/shared_monitoring/test_advice_for_phones.py",
        "tests/lab/monitoring/shared_monitoring/test_advice_for_services.py",
        "tests/lab/swarm/shared_members/test_lost_quorum.py",
        "tests/lab/monitoring/shared_monitoring/test_outage_alerts.py::TestAPhoneDies",
    ),
    "monitoring/monitoring": (
        "tests/lab/monitoring/shared_monitoring/test_alerts.py",
        "tests/lab/monitoring/shared_monitoring/test_outage_alerts.py::TestAPhoneDies",
    ),
    "monitoring/outages": ("tests/lab/monitoring/shared_monitoring/test_outage_alerts.py",),
    "monitoring/report": (
        "tests/lab/phones/shared_phones/test_first_failures.py",
        "tests/lab/phones/shared_phones/test_self_test.py",
        "tests/lab/phones/shared_phones/test_setup.py",
    ),
    "monitoring/status": (
        "tests/lab/monitoring/shared_monitoring/test_advice_for_phones.py",
        "tests/lab/monitoring/shared_monitoring/test_advice_for_services.py",
        "tests/lab/swarm/shared_members/test_lost_quorum.py",
        "tests/lab/monitoring/shared_monitoring/test_status.py",
    ),
    "names/acme": ("tests/lab/names/shared_names/test_certificates.py",),
    "names/https": (
        "tests/lab/names/shared_names/test_changing_names.py",
        "tests/lab/catalogue/shared_apps/test_one_name.py",
    ),
    "names/tunnel": (
        "tests/lab/names/shared_names/test_changing_names.py",
        "tests/lab/names/shared_names/test_public_names.py",
        "tests/lab/names/shared_names/test_tunnel_faults.py",
    ),
    "phones/no_symptoms": ("tests/lab/catalogue/shared_apps/test_one_phone_alone.py",),
    "phones/phones": (
        "tests/lab/phones/shared_phones/test_access.py",
        "tests/lab/phones/shared_phones/test_charging.py",
        "tests/lab/phones/shared_phones/test_drift.py",
        "tests/lab/phones/shared_phones/test_first_day.py",
        "tests/lab/phones/shared_phones/test_first_failures.py",
        "tests/lab/phones/shared_phones/test_off_and_on.py",
        "tests/lab/phones/shared_phones/test_phone_upgrades.py::TestPackagesThatFail",
        "tests/lab/phones/shared_phones/test_rollbacks.py",
        "tests/lab/phones/shared_phones/test_setup.py",
    ),
    "phones/power": ("tests/lab/phones/shared_phones/test_without_a_computer.py",),
    "phones/space": (
        "tests/lab/phones/shared_phones/test_drift.py::TestDrift",
        "tests/lab/phones/shared_phones/test_hogs.py",
        "tests/lab/images/shared_images/test_old_images.py",
    ),
    "releases/releases": (
        "tests/lab/lifecycle/shared_lifecycle/test_docker_context.py",
        "tests/lab/lifecycle/shared_lifecycle/test_plain_pulumi.py",
        "tests/lab/lifecycle/shared_lifecycle/test_wheel.py",
    ),
    "stacks/as_compose": (
        "tests/lab/releases/releases/test_third_release.py",
        "tests/lab/stacks/shared_stacks/test_compose_folders.py",
        "tests/lab/stacks/shared_stacks/test_failed_stacks.py",
        "tests/lab/stacks/shared_stacks/test_failed_updates.py",
        "tests/lab/stacks/shared_stacks/test_rollout.py",
        "tests/lab/stacks/shared_stacks/test_same_observations.py",
    ),
    "stacks/limits": ("tests/lab/stacks/shared_stacks/test_limits.py",),
    "stacks/services": (
        "tests/lab/images/shared_images/test_builds.py",
        "tests/lab/stacks/shared_stacks/test_daily_commands.py",
        "tests/lab/stacks/shared_stacks/test_failed_stacks.py",
        "tests/lab/stacks/shared_stacks/test_failed_updates.py",
        "tests/lab/stacks/shared_stacks/test_rollout.py",
        "tests/lab/stacks/shared_stacks/test_shared_objects.py",
        "tests/lab/stacks/shared_stacks/test_small_changes.py",
    ),
    "stacks/stack_deploy": ("tests/lab/stacks/shared_stacks/test_as_stack_deploy.py",),
    "stacks/update_faults": ("tests/lab/catalogue/shared_apps/test_interrupted_updates.py",),
    "stacks/updates": (
        "tests/lab/catalogue/shared_apps/test_older_versions.py",
        "tests/lab/catalogue/shared_apps/test_postgresql_dump.py",
        "tests/lab/catalogue/shared_apps/test_real_update.py",
        "tests/lab/catalogue/shared_apps/test_updates.py",
    ),
    "swarm/network": (
        "tests/lab/releases/releases/test_second_release.py",
        "tests/lab/swarm/shared_members/test_floating_address.py",
        "tests/lab/swarm/shared_members/test_host_routing.py",
        "tests/lab/swarm/shared_members/test_names.py",
        "tests/lab/swarm/shared_members/test_two_workers.py",
    ),
    "swarm/swarm": (
        "tests/lab/swarm/shared_members/test_members.py",
        "tests/lab/swarm/shared_members/test_new_leader.py",
        "tests/lab/swarm/shared_members/test_two_workers.py",
        "tests/lab/lifecycle/repairs/test_operations.py",
    ),
    "swarm/swarm_faults": (
        "tests/lab/swarm/shared_members/test_members.py::TestTheFirstManagerAndTheWorkerDie",
    ),
    "volumes/cp": (
        "tests/lab/backup/shared_backups/test_backup_file.py::TestARunningLab",
        "tests/lab/backup/shared_backups/test_last_phone.py",
        "tests/lab/failover/shared_failover/test_switchover.py::TestCommandsAroundASwitchover",
        "tests/lab/catalogue/shared_apps/test_cp.py",
    ),
    "volumes/data": (
        "tests/lab/backup/shared_backups/test_backup_file.py",
        "tests/lab/backup/shared_backups/test_copy_faults.py",
        "tests/lab/backup/shared_backups/test_last_phone.py",
        "tests/lab/backup/shared_backups/test_old_backups.py",
        "tests/lab/volumes/shared_volumes/test_one_writer.py::TestAWifiDrop",
        "tests/lab/volumes/shared_volumes/test_volume_homes.py",
    ),
    "volumes/guard": ("tests/lab/volumes/shared_volumes/test_one_writer.py",),
}
# The schema is among the docs, but the product copies it into each project.
_DOC = re.compile(r"docs(/(?!Pulumi\.schema\.json).*)?|(.*/)?(README|CONTRIBUTING)\.md")


def folders() -> dict[str, Path]:
    """The folder of each part but the unit tests."""
    files = [*LAB_TESTS.glob("*/*/test_*.py"), *SIMULATION.glob("test_*.py")]
    found = sorted({file.parent for file in files})
    return {folder.name: folder for folder in found}


def parts() -> list[str]:
    return [UNIT, *folders()]


def selected(name: str) -> list[str]:
    """The part with this name, or else the parts of the subject. `swarm/` is always a subject."""
    if _is_part(name):
        return [name] if name in parts() else []
    return [part for part, folder in folders().items() if folder.parent == LAB_TESTS / name]


def moved(name: str) -> list[str]:
    """The tests that have left the part or the subject with this name."""
    index, wanted = (1, name) if _is_part(name) else (0, name.removesuffix("/"))
    return [
        test for old, tests in MOVED.items() if old.split("/")[index] == wanted for test in tests
    ]


def _is_part(name: str) -> bool:
    return name in parts() or any(old.endswith(f"/{name}") for old in MOVED)


def reads_docs(part: str) -> bool:
    """Whether the part's files, or the modules of tests/lab that they import, name a page."""
    if part == UNIT:
        return True
    waiting = [*folders()[part].glob("*.py"), LAB_TESTS / "conftest.py"]
    seen: set[Path] = set()
    while waiting:
        file = waiting.pop()
        if file in seen or not file.is_file():
            continue
        seen.add(file)
        names_page, imports = _scan(file.read_bytes())
        if names_page:
            return True
        waiting += [Path(f"{name.replace('.', '/')}.py") for name in imports]
    return False


@cache
def _scan(code: bytes) -> tuple[bool, list[str]]:
    """Whether the code has the path of a page, and what it may import from tests/lab."""
    names_page = False
    imports: list[str] = []
    try:
        tree = ast.parse(code)
    except SyntaxError:
        # pytest reports it.
        return True, []
    for node in ast.walk(tree):
        if isinstance(node, ast.Constant) and isinstance(node.value, str):
            names_page = names_page or _DOC.fullmatch(node.value) is not None
        elif isinstance(node, ast.Import):
            imports += [alias.name for alias in node.names]
        elif isinstance(node, ast.ImportFrom) and node.module:
            imports += [node.module, *(f"{node.module}.{alias.name}" for alias in node.names)]
    return names_page, [name for name in imports if name.startswith("tests.lab.")]


def _owner(file: Path) -> str | None:
    """The only part that uses the file. Stack files and the like in a part's folder have no owner,
    because the test support hands them to other parts."""
    if file.is_relative_to(UNIT_TESTS):
        return UNIT
    is_in_part = file.parent == SIMULATION or file.parent.parent.parent == LAB_TESTS
    if is_in_part and (file.match("test_*.py") or file.name == "conftest.py"):
        return file.parent.name
    return None


def sources() -> dict[str, str]:
    """For each part, a digest of the files that it depends on, also of uncommitted ones."""
    command = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"]
    names = os.fsdecode(subprocess.check_output(command)).split("\0")
    digests = {part: hashlib.sha256() for part in parts()}
    readers = [part for part in digests if reads_docs(part)]
    for name in sorted(set(names)):
        if not (file := Path(name)).is_file():
            continue
        content = hashlib.sha256(file.read_bytes()).hexdigest()
        line = os.fsencode(f"{name} {file.stat().st_mode & 0o100} {content}\n")
        owner = _owner(file)
        for part in readers if _DOC.fullmatch(name) else digests:
            if owner in (None, part):
                digests[part].update(line)
    return {part: digest.hexdigest() for part, digest in digests.items()}


if __name__ == "__main__":
    for given in sys.argv[1:]:
        if not selected(given) and not moved(given):
            sys.exit(
                f"PART: there is no part or subject {given}; "
                f"write one of these, or several with spaces in quotes: {' '.join(parts())}"
            )
