"""A new name or parent neither undoes nor doubles what the recorded lab has."""

import json
import lzma
from types import SimpleNamespace
from unittest import mock

import pulumi
import pytest
from pulumi.output import UNKNOWN
from pulumi.runtime.mocks import MockMonitor

from components import Phone, pulumi_compat
from components.base.errors import CloudletError
from components.dynamic import targeting
from components.images.image import ImageProvider
from components.images.registry import RegistryProvider
from components.members.known_managers import KnownManagersProvider
from components.phones import contact
from components.phones.contact import ContactProvider
from components.stacks.compatibility import CompatibilityProvider
from components.state import identities
from components.state.storage import DeployedVolumeLabels, DeployedVolumes
from components.state.swarms import DeployedManagers, DeployedMember
from components.storage.volumes.volume_homes import VolumesProvider
from tests.support import recorder
from tests.support.lab.school import SCHOOL, UPGRADED
from tests.support.lab.school_edits import NET

SAVED = json.loads(lzma.decompress((SCHOOL / UPGRADED).read_bytes()))["deployment"]["resources"]
BY_NAME = {it["urn"].rpartition("::")[2]: it for it in SAVED}
SWARM_ID = BY_NAME["swarm-init"]["id"]
FIRST_CHILDREN = {
    "phone-1-contact": ContactProvider,
    "swarm-managers": KnownManagersProvider,
    "site-compatibility": CompatibilityProvider,
}


@pytest.fixture
def call(monkeypatch):
    """Pulumi's request to a provider."""
    request = SimpleNamespace(urn="")
    monkeypatch.setattr(pulumi_compat, "current_call", lambda: (None, request))
    monkeypatch.setattr(targeting, "state_of", lambda _: SAVED)
    return request


def with_parent(name):
    return BY_NAME[name]["urn"].replace("::cloudlet:index", "::team:index:Site$cloudlet:index")


def inputs(name, **changes):
    return BY_NAME[name]["inputs"] | {"swarm_id": SWARM_ID, "endpoints": []} | changes


@pytest.mark.parametrize("name", FIRST_CHILDREN)
def test_a_new_parent_needs_an_alias(call, name):
    call.urn, provider = with_parent(name), FIRST_CHILDREN[name]()
    with pytest.raises(CloudletError, match=r"pulumi.Alias\(parent=pulumi.ROOT_STACK_RESOURCE\)"):
        provider.check({}, inputs(name))
    provider.check(inputs(name), inputs(name))


def test_a_renamed_swarm_is_recognized_even_if_its_phones_are_new_to_the_preview(call):
    call.urn = BY_NAME["swarm-managers"]["urn"].replace("::swarm-", "::main-")
    news = inputs("swarm-managers", hosts=[UNKNOWN], endpoints=[f"127.0.0.{NET}:2201"])
    with pytest.raises(CloudletError, match=r'Swarm\("main"\).*Alias\(name="swarm"\)'):
        KnownManagersProvider().check({}, news)
    KnownManagersProvider().check({}, news | {"endpoints": [f"127.0.0.{NET}:2209"]})


@pytest.mark.parametrize("changes", [{"swarm_id": "b"}, {"swarm_id": UNKNOWN}, {"stack": "new"}])
def test_a_different_stack_or_swarm_needs_no_alias(call, changes):
    call.urn = with_parent("site-compatibility")
    CompatibilityProvider().check({}, inputs("site-compatibility", **changes))


def test_the_alias_for_a_component_that_had_a_parent_is_its_urn():
    old = with_parent("site")
    assert f'aliases=["{old}"]' in identities.missing_alias(old, BY_NAME["site"]["urn"])


@pytest.mark.parametrize(
    ("changes", "is_same_phone"),
    [
        ({"name": "kitchen"}, True),
        ({"port": 22}, True),
        ({"host_key": "ssh-ed25519 other"}, False),
        ({"name": "clone", "port": 22}, False),
    ],
)
@pytest.mark.parametrize("method", ["create", "update", "diff"])
def test_a_deletion_leaves_the_phone_of_its_successor(call, method, changes, is_same_phone):
    old, provider = BY_NAME["phone-1-contact"]["outputs"], ContactProvider()
    new = old | {"phone": old["phone"] | {"host_key": old["host_key"]} | changes}
    new["host_key"] = new["phone"]["host_key"]
    replaced = dict.fromkeys(("connect", "apply", "replace_public_pin"), mock.MagicMock())
    replaced |= {"first_contact": mock.Mock(return_value=new), "_claim": lambda _: {}}
    with mock.patch.multiple(contact, **replaced, run_script=(run := mock.Mock(return_value=""))):
        call.urn = with_parent("phone-1-contact")
        provider.check(new, new)
        getattr(provider, method)(*([new] if method == "create" else ["id", new, new]))
        call.urn = BY_NAME["phone-1-contact"]["urn"]
        provider.delete("phone-1", old)
        assert run.called != is_same_phone
        assert (
            not is_same_phone or contact.first_contact.call_args[0][0].name == new["phone"]["name"]
        )


def test_a_renamed_phone_and_swarm_find_their_membership_and_volumes():
    phone = BY_NAME["phone-2-contact"]["inputs"]["phone"] | {"name": "kitchen"}
    found = identities.contact(SAVED, "phone-2", phone)
    assert identities.membership(SAVED, SWARM_ID, found) == [
        DeployedMember(BY_NAME["swarm-phone-2"])
    ]
    assert identities.contact(SAVED, "kitchen", phone) is None
    assert identities.contact(SAVED, "phone-2", phone | {"host_key": "other"}) is None
    for kind, name in ((DeployedVolumes, "volumes"), (DeployedVolumeLabels, "volume-labels")):
        assert identities.in_swarm(SAVED, kind, SWARM_ID) == [kind(BY_NAME[name])]
        assert identities.in_swarm(SAVED, kind, "other") == []


def test_two_phones_with_one_first_name_are_told_apart_by_their_address():
    twins = [BY_NAME[f"phone-{it}-contact"] | {"id": "first"} for it in (1, 2)]
    for own in twins:
        login = own["inputs"]["phone"] | {"host_key": ""}
        assert identities.contact(twins, "first", login).resource is own


def test_a_swarm_with_secret_addresses_is_recognized_by_a_host_key():
    phone = BY_NAME["phone-1-contact"] | {"inputs": {"phone": {"ciphertext": "v1:a"}}}
    swarm = BY_NAME["swarm-managers"] | {"inputs": {"hosts": {"ciphertext": "v1:b"}}}
    unrelated = swarm | {"propertyDependencies": None}
    assert identities.swarms_on([phone, swarm, unrelated], [phone["outputs"]["host_key"]]) == [
        DeployedManagers(swarm)
    ]
    assert not identities.swarms_on([phone, swarm], ["ssh-ed25519 other"])


def test_the_preview_knows_that_a_renamed_phone_keeps_its_data():
    olds = BY_NAME["volumes"]["outputs"]
    renamed = [it | {"name": f"new-{it['name']}"} for it in olds["phones"]]
    assert [*VolumesProvider().reasons(olds, olds | {"phones": renamed})] == []
    unknown = [it | {"host": UNKNOWN} for it in renamed]
    assert "lose the data" in str([*VolumesProvider().reasons(olds, olds | {"phones": unknown})])


def test_a_renamed_phone_keeps_its_registry():
    def props(name):
        phone = BY_NAME[f"swarm-{name}"]["inputs"]["phone"]
        return {"name": phone["name"], "phone": phone, "serves": ""}

    old = props("phone-1")
    renamed = old | {"name": "kitchen", "phone": old["phone"] | {"name": "kitchen"}}
    assert not RegistryProvider().diff("", old, renamed).replaces
    assert RegistryProvider().diff("", old, props("phone-2")).replaces


def test_children_have_their_old_urns_even_after_a_failed_run_has_renamed_their_parent():
    def program():
        opts = pulumi.ResourceOptions(aliases=[pulumi.Alias(name="one")])
        phone = Phone("two", address="10.0.0.1", opts=opts)
        assert not pulumi_compat.has_user_transforms(phone)

    spy = {"autospec": True, "side_effect": MockMonitor.RegisterResource}
    with mock.patch.object(MockMonitor, "RegisterResource", **spy) as register:
        recorder.run(program)
    children = [it.args[1] for it in register.call_args_list if it.args[1].custom]
    assert children
    for it in children:
        assert f"Phone${it.type}::{it.name.replace('two', 'one', 1)}" in str(it.aliases)


def test_a_swarm_is_recognized_in_a_restored_state_that_lacks_its_phones():
    key, saved = BY_NAME["phone-1-contact"]["outputs"]["host_key"], [BY_NAME["swarm-managers"]]
    assert identities.swarms_on(saved, [key]) == DeployedManagers.all(saved) != []


def test_a_refused_rename_looks_up_no_newer_image(call):
    call.urn = BY_NAME["site-page-image"]["urn"].replace("::site-", "::web-")
    with pytest.raises(CloudletError, match=r'Stack\("web"\).*Alias\(name="site"\)'):
        ImageProvider().check({}, inputs("site-page-image", service="page"))
