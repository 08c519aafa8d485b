"""Three managers and a worker with a domain, private names, and a public name behind a tunnel."""

import pytest

from tests.support.lab import public_lab, rented_server
from tests.support.lab.https import Visitor, make_authority, provide_app
from tests.support.lab.shared_lab import shared


def deploy(lab):
    public_lab.write_files(lab)
    provide_app()
    rented_server.start(public_lab.key_file(lab).with_suffix(".pub").read_text())
    public_lab.configure(lab)
    lab.lab_up()
    make_authority(lab)
    lab.up().ok()


lab = shared(deploy, phones=4)


@pytest.fixture(scope="class")
def visitor(lab):
    made = Visitor()
    made.arrive()
    yield made
    made.leave()
