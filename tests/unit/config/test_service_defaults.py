"""A stack's `limits` and the lab's `timezone` reach the services that have none of their own."""

import pytest

from components.config import ConfigError
from tests.support.catalogue_samples import FileLab

FILE = """
services:
  plain: {image: web}
  own:
    image: web
    environment: {TZ: Asia/Tokyo}
    deploy: {resources: {limits: {memory: 64M, pids: 7}}}
  large: {image: web, environment: {TZ: ""}, deploy: {resources: {reservations: {memory: 1G}}}}
"""
MB = 1024**2


@pytest.fixture(params=["file", "compose"])
def lab(request, tmp_path):
    (tmp_path / "app.yml").write_text(FILE)

    def made(limits=None, **settings):
        entry = {request.param: "app.yml"}
        app = entry | ({"limits": limits} if limits else {})
        return FileLab.at(tmp_path, stacks={"app": app, "other": entry}, **settings)

    return made


def limits_of(service):
    found = service.resources
    return found.limit_memory, found.limit_nano_cpus, found.limit_pids


@pytest.mark.parametrize("cpus", [0.5, "0.5"])
def test_each_limit_goes_to_the_services_of_its_stack_that_lack_it(lab, cpus):
    before = lab().stacks().specs
    specs = lab({"memory": "256 MB", "cpus": cpus, "pids": 100}).stacks().specs
    assert limits_of(before["app"].services["plain"]) == (None, None, 0)
    assert limits_of(specs["app"].services["plain"]) == (256 * MB, 500_000_000, 100)
    assert limits_of(specs["app"].services["own"]) == (64 * MB, 500_000_000, 7)
    assert specs["other"] == before["other"]


@pytest.mark.parametrize("lab", ["file"], indirect=True)
def test_no_limit_is_below_a_services_reservation(lab):
    services = lab({"memory": "256m", "cpus": 2}).stacks().specs["app"].services
    assert limits_of(services["large"]) == (1024 * MB, 2 * 10**9, 0)


@pytest.mark.parametrize(
    ("limits", "said"),
    [
        ({"memory": "1m"}, "limits.memory: .*6m or more"),
        ({"memory": "much"}, "limits.memory: "),
        ({"memory": 512}, "limits.memory: .*size"),
        ({"cpus": "half"}, "limits.cpus: .*such as 0.5"),
        ({"cpus": 0}, "limits.cpus: .*such as 0.5"),
        ({"cpus": True}, "limits.cpus: .*such as 0.5"),
        ({"pids": 0}, "limits.pids: "),
        ({"cpu": 1}, "limits.cpu: .*cpus"),
    ],
)
def test_a_wrong_limit_names_its_key(lab, limits, said):
    with pytest.raises(ConfigError, match=f"stacks.app.{said}"):
        lab(limits).lab()


def test_the_time_zone_goes_to_services_without_one_and_the_plan_names_the_others(lab):
    assert "TZ" not in lab().environment("app", "plain")
    spec = lab(timezone="Europe/Berlin").stacks().specs["app"]
    zones = {key: service.environment["TZ"] for key, service in spec.services.items()}
    assert zones == {"plain": "Europe/Berlin", "own": "Asia/Tokyo", "large": "Europe/Berlin"}
    assert "stacks.app: services that keep their own TZ in place of timezone: own" in spec.notes


@pytest.mark.parametrize(
    ("zone", "said"),
    [("Berlin", "Europe/Berlin"), ("europe/berlin", "Europe/Berlin"), ("../x", "such as")],
)
def test_an_unknown_time_zone_gets_advice(lab, zone, said):
    with pytest.raises(ConfigError, match=f"timezone: .*{said}"):
        lab(timezone=zone).lab()
