"""A project whose environment has the installed wheel."""

import pytest

from tests.support.lab.installing import ODD_NAME, wheel, with_our_packages
from tests.support.lab.own_project import Project


@pytest.fixture(scope="module")
def environment(tmp_path_factory):
    folder = tmp_path_factory.mktemp("wheel")
    made = with_our_packages(folder)
    made.run("python", "-m", "pip", "install", "--no-deps", "--no-index", wheel(folder)).ok()
    marked = made.environment.glob("lib/*/site-packages/*/py.typed")
    assert {file.parent.name for file in marked} == {"cloudlet", "components"}
    return made.environment


@pytest.fixture
def project(lab, environment, tmp_path):
    made = Project(lab, environment, tmp_path / ODD_NAME)
    yield made
    made.pulumi("destroy --yes --skip-preview")
    for phone in lab.phones:
        assert "dockerd" not in lab.on(phone, "cat /proc/[0-9]*/comm || true")
