"""An own program's data stays until the program itself gives it up."""

import pytest

from tests.support.lab.own_project import inside, phones
from tests.support.lab.released import lend_pulumi

pytestmark = [pytest.mark.slow, pytest.mark.phones(1)]

ROWS = "/var/lib/postgresql/data/rows"


def test_an_images_volume_outlives_a_destroy_and_only_a_confirmed_cleanup_deletes_it(lab, project):
    def stored_rows():
        return lab.on("phone-1", "cat /var/lib/docker/volumes/app_*/_data/rows 2>/dev/null; :")

    project.use("cleaned.py")
    lend_pulumi(project.folder)
    project.create({"phones": phones(lab), "cleanup": "volumes"})
    project.pulumi("up --yes")
    inside(lab, "phone-1", "app_db", f"sh -c 'echo ada >{ROWS}'")
    project.pulumi("config set cleanup ' '")
    assert "keep their volumes" in project.pulumi("destroy --yes")
    assert stored_rows().split() == ["ada"]

    project.pulumi("config set cleanup volumes")
    project.pulumi("up --yes")
    assert inside(lab, "phone-1", "app_db", f"cat {ROWS}") == "ada"
    project.run(f"STACK=own {project.environment}/bin/cloudlet down --yes")
    assert not stored_rows()
