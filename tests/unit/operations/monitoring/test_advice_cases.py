"""Each kind of problem has a row in the manual, and a lab test that follows its advice."""

import re
from pathlib import Path

ROOT = Path(__file__).parents[4]
# Kinds that `advice.follow` does not get, with the lab test that follows their advice.
ELSEWHERE = {
    "address-changed": "swarm/new_router/test_only_manager.py",
    "copy-late": "monitoring/shared_monitoring/test_advice_for_phones.py",
    "copy-old-password": "backup/lost_laptop/test_changed_password.py",
    "deployment-failed": "lifecycle/following/test_following.py",
    "deployment-partial": "lifecycle/following/test_following.py",
    "deployment-refused": "lifecycle/following/test_following.py",
    "deployment-unfinished": "lifecycle/following/test_following.py",
    "disk-full": "phones/shared_phones/test_hogs.py",
    "data-unnamed": "catalogue/shared_apps/test_folders.py",
    "link-broken": "swarm/encryption/test_encryption.py",
    "link-plain": "swarm/encryption/test_encryption.py",
    "majority-lost": "swarm/shared_members/test_lost_quorum.py",
    "name-lost": "monitoring/shared_monitoring/test_advice_for_phones.py",
    "data-behind": "backup/lost_laptop/test_newer_nas.py",
    "no-backup": "backup/lost_laptop/test_default_backups.py",
    "no-manager": "swarm/shared_members/test_lost_quorum.py",
    "overlay": "monitoring/shared_monitoring/test_advice_for_phones.py",
    "phone-silent": "monitoring/shared_monitoring/test_outage_alerts.py",
    "service-image-changed": "stacks/old_versions/test_old_versions.py",
    "update-failed": "lifecycle/following/test_following.py",
    "update-unfinished": "catalogue/shared_apps/test_interrupted_updates.py",
}
# A module makes a Problem itself, or yields or returns its kind in front of the message, or has
# both in a table by a run's result.
_MADE = re.compile(r'(?:kind=|(?:yield|return) \(?\s*|Result\.\w+: \()"([a-z]+(?:-[a-z]+)*)",')


def kinds() -> set[str]:
    texts = (file.read_text() for file in (ROOT / "cloudlet").rglob("*.py"))
    return {kind for text in texts if "Problem(" in text for kind in _MADE.findall(text)}


def test_the_manual_lists_just_the_kinds_that_exist() -> None:
    table = (
        (ROOT / "docs/guides/monitoring.md")
        .read_text()
        .partition("| kind |")[2]
        .partition("\n\n")[0]
    )
    cells = " ".join(re.findall(r"^\| (.*?) \|", table, re.MULTILINE))
    assert set(re.findall("`(.*?)`", cells)) == kinds()


def test_a_lab_test_follows_the_advice_for_each_kind() -> None:
    lab_tests = ROOT / "tests/lab"
    text = "".join(file.read_text() for file in lab_tests.glob("*/*/*.py"))
    followed = set(re.findall(r'\b(?:follow|fix)\(\s*\w+,\s*"([a-z-]+)"', text))
    elsewhere = kinds() & ELSEWHERE.keys()
    followed |= {it for it in elsewhere if it in (lab_tests / ELSEWHERE[it]).read_text()}
    assert not kinds() - followed, "call advice.follow or fix for these kinds in a lab test"
