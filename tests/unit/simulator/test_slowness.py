"""The limits of a slow phone, on computers whose kernels can and cannot set them."""

import os
from types import SimpleNamespace

import pytest

from cloudlet.simulator import slowness
from cloudlet.simulator.errors import LabError
from cloudlet.simulator.system import Completed

WARNING = Completed(code=0, error="WARNING: Your kernel does not support BPS Block I/O read limit")


def limits(monkeypatch, refused="--none", refusal=WARNING, disk="/dev/vda"):
    def try_run(*words):
        return refusal if any(it.startswith(refused) for it in words) else Completed(code=0)

    monkeypatch.setattr(slowness, "disk_of", lambda _folder: disk)
    docker, printed = SimpleNamespace(try_run=try_run, run=lambda *_: "/var/lib/docker"), []
    return slowness.limits(docker, "phone", (), printed.append), printed


def test_a_slow_phone_has_a_tenth_of_a_core_and_a_slow_disk(monkeypatch):
    options, printed = limits(monkeypatch)
    assert {"--cpus=0.1", "--device-write-bps=/dev/vda:15mb"} <= set(options)
    assert printed == []


@pytest.mark.parametrize("computer", [{"refused": "--device-read"}, {"disk": ""}])
def test_the_user_learns_that_the_disk_stays_quick(monkeypatch, computer):
    options, (line,) = limits(monkeypatch, **computer)
    assert options == ["--cpus=0.1"]
    assert "cannot limit a container's disk" in line


def test_no_phone_is_called_slow_without_a_limit_of_its_processor(monkeypatch):
    with pytest.raises(LabError, match=r"\(NanoCPUs can not be set\); remove the kind slow"):
        limits(monkeypatch, "--cpus", Completed(code=125, error="NanoCPUs can not be set"))


def test_the_limit_of_a_partition_goes_to_its_disk(tmp_path):
    assert slowness.disk_of(tmp_path, tmp_path) == ""
    partition, number = tmp_path / "sda" / "sda2", tmp_path.stat().st_dev
    partition.mkdir(parents=True)
    (partition / "partition").touch()
    (tmp_path / f"{os.major(number)}:{os.minor(number)}").symlink_to(partition)
    assert slowness.disk_of(tmp_path, tmp_path) == "/dev/sda"
