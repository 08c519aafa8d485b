"""A run that is limited to one stack knows the deployed ones, and survives their mistakes."""

from dataclasses import replace

import pytest

from cloudlet.program import other_stacks
from components import compose
from components.base.errors import CloudletError
from components.project import run_options
from components.project.run_limit import Limit
from components.stacks.loading import LabStacks

PLAIN = "services: {web: {image: a}}"
INVALID = "services: {web: {imag: a}}"
MAKER = "services: {db: {image: a, networks: [back]}}\nnetworks: {back: {name: back}}"
USER = "services: {web: {image: a, networks: [back]}}\nnetworks: {back: {external: true}}"


@pytest.fixture
def read(monkeypatch):
    def loaded(deployed, awaits=(), **files):
        def load(name):
            spec = compose.load(files[name], source=name, stack=name, variables={}, read=str)
            if name != "wiki":
                return spec
            web = replace(spec.services["web"], depends_on_outside=awaits)
            return replace(spec, services={"web": web})

        def read_only(names):
            return LabStacks(specs={name: load(name) for name in names}, routes=[], warnings=[]), {}

        limit = Limit(stacks=["wiki"], deployed=deployed).dump()
        for name, value in run_options.RunOptions(limit=limit).variables().items():
            monkeypatch.setenv(name, value)
        return sorted(other_stacks.read(files, read_only)[0].specs)

    return loaded


def test_a_new_stack_and_an_invalid_one_are_left_out(read):
    deployed = {"shop": [], "notes": []}
    assert read(deployed, wiki=PLAIN, shop=PLAIN, notes=INVALID, new=PLAIN) == ["shop", "wiki"]


def test_a_mistake_in_the_named_stack_is_an_error(read):
    with pytest.raises(compose.ComposeError):
        read({}, wiki=INVALID, shop=PLAIN)


def test_a_network_of_a_stack_that_was_never_deployed_needs_both_names(read):
    assert read({"data": []}, wiki=USER, data=MAKER) == ["data", "wiki"]
    with pytest.raises(CloudletError, match=r"wiki needs data, which is not .*APP=wiki,data`"):
        read({}, wiki=USER, data=MAKER)


def test_a_service_does_not_start_without_the_pending_one_on_which_it_depends(read):
    assert read({"data": ["data_db"]}, ("data_db",), wiki=PLAIN, data=MAKER) == ["data", "wiki"]
    with pytest.raises(CloudletError, match="wiki needs data_db, which is not deployed yet"):
        read({"data": ["data_old"]}, ("data_db",), wiki=PLAIN, data=MAKER)


def test_the_services_of_a_waiting_stack_never_count_as_removed():
    limit = Limit(stacks=["wiki"], deployed={"wiki": ["wiki_old"], "shop": ["shop_db"]})
    assert replace(limit, declared=["wiki"]).waiting_services == ["shop_db"]
    assert Limit().waiting_services == []
