"""The program that the part standby_store runs on a phone. pytest never imports it, so a rename in
the failover package would go unnoticed until the long tests."""

import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[4]
ON_THE_PHONE = {
    "failover": "components/storage/failover/program",
    "contract.py": "tests/simulation/contract.py",
    "real_rig.py": "tests/lab/failover/standby_store/real_rig.py",
}


@pytest.mark.integration
def test_the_rig_finds_all_that_it_imports_from_the_failover_package(tmp_path):
    for name, source in ON_THE_PHONE.items():
        (tmp_path / name).symlink_to(ROOT / source)
    command = [sys.executable, "-B", "-S", "-c", "import real_rig"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
