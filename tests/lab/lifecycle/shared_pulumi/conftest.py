"""A manager and a worker (see pulumi_lab.py), deployed from a plan of a different computer."""

import tempfile
from pathlib import Path

from tests.support.lab import built_images, own_name, pulumi_lab
from tests.support.lab.https import make_authority
from tests.support.lab.shared_lab import shared


def deploy(lab):
    built_images.ensure_builder()
    own_name.give(lab, pulumi_lab.STACK)
    pulumi_lab.configure(lab)
    lab.lab_up()
    make_authority(lab)
    with tempfile.TemporaryDirectory() as folder:
        pulumi_lab.apply(lab, pulumi_lab.Clone(lab, Path(folder)).save_plan()).ok()
    pulumi_lab.write_rows(lab)


lab = shared(deploy, phones=2, stack=pulumi_lab.STACK)
