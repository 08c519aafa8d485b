"""Dokploy's templates pass `add` and the loader. CLOUDLET_TEMPLATES names a copy of them."""

import os
from pathlib import Path

import pytest

from cloudlet.operations.catalogue import search, source
from cloudlet.operations.configuration import lab_secrets
from cloudlet.operations.errors import OperationError
from cloudlet.program import applications
from tests.support.catalogue_samples import FileLab, everything_in

TEMPLATES = os.environ.get("CLOUDLET_TEMPLATES")
pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(not TEMPLATES, reason="CLOUDLET_TEMPLATES names no copy of the templates"),
]


@pytest.fixture
def catalogue(tmp_path, monkeypatch):
    found = source.read(FileLab.at(tmp_path, catalogue=str(Path(TEMPLATES).resolve())), tmp_path)
    monkeypatch.setattr(source, "offered", lambda *_: found)
    return found


def given_to_services(spec):
    return spec.services, spec.configs, spec.secrets


def test_95_of_100_templates_are_added_and_the_others_leave_nothing(catalogue, tmp_path):
    refused, asking, logins = {}, 0, 0
    for name in catalogue.templates:
        (root := tmp_path / name).mkdir()
        lab = FileLab.at(root)
        before = everything_in(root)
        try:
            lab.add(name, yes=True)
        except OperationError as error:
            refused[name] = str(error)
            assert everything_in(root) == before
            continue
        configured = lab.lab()
        files = b"".join(filter(None, everything_in(root).values())).decode()
        assert not any(secret in files for secret in configured.secret_values), name
        assert "\0" not in files, name
        described = applications.describe(configured, lab.stacks())
        asking += any(stack.allow for stack in configured.stacks.values())
        for stack, entry in described.items():
            if entry.get("secret"):
                logins += 1
                first = lab.stacks().specs[stack]
                lab.set_secret(lab_secrets.path_of(entry["secret"]), "a-different-password")
                after = lab.stacks().specs[stack]
                assert given_to_services(after) != given_to_services(first), name
    total = len(catalogue.templates)
    print(*(f"\n{name}: {cause}" for name, cause in refused.items()), sep="")
    print(f"{total - len(refused)} of {total} pass; {asking} ask first; {logins} print a login")
    assert len(refused) <= 0.05 * total


def test_recommended_applications_need_no_answer(tmp_path, monkeypatch):
    monkeypatch.setattr(source, "DEFAULT", str(Path(TEMPLATES).resolve()))
    lab = FileLab.at(tmp_path)
    for name in search.RECOMMENDED:
        print(printed := lab.add(name))
        assert "no service gets" not in printed
    assert lab.written["names"].keys() == search.RECOMMENDED.keys()
