"""Names that states and users' programs rely on; without the first, a lab can't be destroyed."""

from __future__ import annotations

import base64
import importlib
import inspect
import pickle
import re
import subprocess
import sys
from pathlib import Path

import dill
import pytest
from pulumi.dynamic import Resource, ResourceProvider

import components
from components.state.names import MODULES
from tests.support.lab import released

# By stored module and class in `components`, the resource's name in its type. Never rename one:
# Pulumi cannot delete a resource whose class it cannot import. A new provider joins it, and the
# table of stored names, with the name of its module.
PROVIDERS = {
    ("names.acme", "AcmeProvider"): "Acme",
    ("built_image", "BuiltImageProvider"): "BuiltImage",
    ("cached_image", "CachedImageProvider"): "CachedImage",
    ("compatibility", "CompatibilityProvider"): "Compatibility",
    ("condition", "ConditionProvider"): "Condition",
    ("contact", "ContactProvider"): "Contact",
    ("copies", "CopiesProvider"): "Copies",
    ("delivered_image", "DeliveredImageProvider"): "DeliveredImage",
    ("docker_config", "DockerConfigProvider"): "DockerConfig",
    ("external", "ExternalProvider"): "External",
    ("facts", "FactsProvider"): "Facts",
    ("fixed_names", "FixedNamesProvider"): "FixedNames",
    ("floating_address", "FloatingAddressProvider"): "FloatingAddress",
    ("image", "ImageProvider"): "Image",
    ("images.image_cleanup", "ImageCleanupProvider"): "ImageCleanup",
    ("kept_network", "KeptNetworkProvider"): "KeptNetwork",
    ("known_managers", "KnownManagersProvider"): "KnownManagers",
    ("locked_images", "LockedImagesProvider"): "LockedImages",
    ("lost_volumes", "LostVolumesProvider"): "LostVolumes",
    ("membership", "MembershipProvider"): "Membership",
    ("proxy_site", "ProxySiteProvider"): "ProxySite",
    ("phones.open_ports", "OpenPortsProvider"): "OpenPorts",
    ("phones.encryption.resource", "EncryptionProvider"): "Encryption",
    ("phones.phones_only", "PhonesOnlyProvider"): "PhonesOnly",
    ("phones.scheduler", "SchedulerProvider"): "Scheduler",
    ("phones.graphical_interface", "GraphicalInterfaceProvider"): "GraphicalInterface",
    ("registry", "RegistryProvider"): "Registry",
    ("roll_call", "RollCallProvider"): "RollCall",
    ("rollout", "RolloutProvider"): "Rollout",
    ("scale", "ScaleProvider"): "Scale",
    ("sent_images", "SentImagesProvider"): "SentImages",
    ("shared_object", "SharedObjectProvider"): "SharedObject",
    ("names.port_handover", "PortHandoverProvider"): "PortHandover",
    ("stacks.drain", "DrainProvider"): "Drain",
    ("step", "StepProvider"): "Step",
    ("swarm_end", "SwarmEndProvider"): "SwarmEnd",
    ("swarm_init", "SwarmInitProvider"): "SwarmInit",
    ("taken_over", "TakenOverProvider"): "TakenOver",
    ("templated_content", "TemplatedContentProvider"): "TemplatedContent",
    ("volume_homes", "VolumesProvider"): "Volumes",
    ("volume_labels", "VolumeLabelsProvider"): "VolumeLabels",
    ("volumes.folder_labels", "FolderLabelsProvider"): "FolderLabels",
    ("volumes.failover", "FailoverProvider"): "Failover",
    ("volumes.failover", "StandbyProvider"): "Standby",
    ("volumes.copy_passwords", "BackupPasswordsProvider"): "BackupPasswords",
    ("volumes.generated_password", "GeneratedPasswordProvider"): "GeneratedPassword",
    ("wifi", "WifiProvider"): "WifiJoined",
    ("images.builds.built_image", "BuiltImageProvider"): "BuiltImage",
    ("images.cached_image", "CachedImageProvider"): "CachedImage",
    ("images.image", "ImageProvider"): "Image",
    ("images.registry", "RegistryProvider"): "Registry",
    ("images.sent_images", "SentImagesProvider"): "SentImages",
    ("images.versions.locked_images", "LockedImagesProvider"): "LockedImages",
    ("members.known_managers", "KnownManagersProvider"): "KnownManagers",
    ("members.membership", "MembershipProvider"): "Membership",
    ("members.swarm_end", "SwarmEndProvider"): "SwarmEnd",
    ("members.swarm_init", "SwarmInitProvider"): "SwarmInit",
    ("names.floating_address", "FloatingAddressProvider"): "FloatingAddress",
    ("names.proxy_site", "ProxySiteProvider"): "ProxySite",
    ("phones.condition", "ConditionProvider"): "Condition",
    ("phones.contact", "ContactProvider"): "Contact",
    ("phones.docker_config", "DockerConfigProvider"): "DockerConfig",
    ("phones.facts", "FactsProvider"): "Facts",
    ("phones.roll_call", "RollCallProvider"): "RollCall",
    ("phones.step", "StepProvider"): "Step",
    ("phones.wifi", "WifiProvider"): "WifiJoined",
    ("stacks.compatibility", "CompatibilityProvider"): "Compatibility",
    ("stacks.external", "ExternalProvider"): "External",
    ("stacks.fixed_names", "FixedNamesProvider"): "FixedNames",
    ("stacks.rollouts.drain", "DrainProvider"): "Drain",
    ("stacks.rollouts.rollout", "RolloutProvider"): "Rollout",
    ("stacks.shared_object", "SharedObjectProvider"): "SharedObject",
    ("stacks.taken_over", "TakenOverProvider"): "TakenOver",
    ("stacks.templated_content", "TemplatedContentProvider"): "TemplatedContent",
    ("state.retired", "DeliveredImageProvider"): "DeliveredImage",
    ("state.retired", "KeptNetworkProvider"): "KeptNetwork",
    ("state.retired", "LostVolumesProvider"): "LostVolumes",
    ("state.retired", "PortHandoverProvider"): "PortHandover",
    ("state.retired", "ScaleProvider"): "Scale",
    ("storage.backups.generated_password", "GeneratedPasswordProvider"): "GeneratedPassword",
    ("storage.backups.password_changes", "BackupPasswordsProvider"): "BackupPasswords",
    ("storage.backups.scheduled_backups", "CopiesProvider"): "Copies",
    ("storage.failover.failover_resources", "FailoverProvider"): "Failover",
    ("storage.failover.failover_resources", "StandbyProvider"): "Standby",
    ("storage.volumes.folder_labels", "FolderLabelsProvider"): "FolderLabels",
    ("storage.volumes.volume_homes", "VolumesProvider"): "Volumes",
    ("storage.volumes.volume_labels", "VolumeLabelsProvider"): "VolumeLabels",
}

ROOT = Path(components.__file__).parents[1]
NOT_MADE_ANY_MORE = ("Scale", "LostVolumes", "DeliveredImage", "PortHandover", "KeptNetwork")


def stored(module: str, name: str) -> str:
    """What a resource's ``__provider`` holds in the state: two names, and how to call the class."""
    call = pickle.GLOBAL + f"components.{module}\n{name}\n".encode() + pickle.EMPTY_TUPLE
    made = pickle.PROTO + b"\x04" + call + pickle.NEWOBJ + pickle.STOP
    return base64.b64encode(made).decode()


def git(*words: str) -> str:
    done = subprocess.run(["git", *words], cwd=ROOT, capture_output=True, text=True, check=False)
    return done.stdout


def stored_by(commit: str) -> set[tuple[str, str]]:
    """The providers in a commit's source, by the names that it stores. Up to 0.11.0, its
    `moved.py` gave a moved module its first name."""
    rows = re.findall(r'"(\w+)": "([\w.]+)",', git("show", f"{commit}:components/moved.py"))
    first_names = {present: first for first, present in rows}
    lines = git("grep", "-E", r"^class \w+Provider\(", commit, "--", "components/*.py")
    found = re.findall(r":components/(?:old_names/)?([\w/]+)\.py:class (\w+)", lines)
    assert found
    modules = ((path.replace("/", "."), name) for path, name in found)
    return {(first_names.get(module, module), name) for module, name in modules}


@pytest.mark.integration
@pytest.mark.promise("old-states")
def test_the_list_has_each_provider_that_a_release_could_have_stored() -> None:
    if reason := released.missing():
        pytest.skip(reason)
    assert {provider for commit in released.ALL for provider in stored_by(commit)} <= {*PROVIDERS}


def test_all_providers_are_in_the_list() -> None:
    found = {
        name
        for file in (ROOT / "components").rglob("*.py")
        for name in re.findall(r"^class (\w+Provider)\(", file.read_text("utf-8"), re.MULTILINE)
    }
    assert found == {name for _, name in PROVIDERS}


def test_each_stored_module_has_a_row_that_names_a_file() -> None:
    assert MODULES.keys() == {module for module, _ in PROVIDERS}
    files = (ROOT / f"{module.replace('.', '/')}.py" for module in MODULES.values())
    assert [file for file in files if not file.is_file()] == []


def test_a_stored_provider_opens_although_its_package_is_gone(monkeypatch) -> None:
    monkeypatch.setitem(MODULES, "gone.inner.counting", MODULES["scale"])
    try:
        opened = dill.loads(base64.b64decode(stored("gone.inner.counting", "ScaleProvider")))
        assert type(opened).__module__ == MODULES["scale"]
        with pytest.raises(ModuleNotFoundError):
            importlib.import_module("components.gone.other")
    finally:
        for name in ("gone", "gone.inner", "gone.inner.counting"):
            sys.modules.pop(f"components.{name}", None)
        vars(components).pop("gone", None)


@pytest.mark.parametrize(("module", "name"), PROVIDERS)
@pytest.mark.promise("old-states")
def test_a_stored_provider_opens_and_needs_no_arguments(module: str, name: str) -> None:
    opened = dill.loads(base64.b64decode(stored(module, name)))
    assert isinstance(opened, ResourceProvider)
    assert type(opened) is type(getattr(importlib.import_module(f"components.{module}"), name)())


@pytest.mark.parametrize(("module", "name"), PROVIDERS)
def test_no_provider_takes_or_holds_data_because_it_is_stored_unencrypted(module, name) -> None:
    provider = getattr(importlib.import_module(f"components.{module}"), name)
    assert not inspect.signature(provider).parameters
    assert vars(provider()) == {}


@pytest.mark.parametrize(
    ("module", "noun"),
    [(key[0], noun) for key, noun in PROVIDERS.items() if noun not in NOT_MADE_ANY_MORE],
)
def test_a_stored_resource_has_the_type_that_the_program_gives_it(module: str, noun: str) -> None:
    resource = getattr(importlib.import_module(f"components.{module}"), noun)
    assert issubclass(resource, Resource)
    assert resource._resource_type_name == f"dynamic/cloudlet:{noun}"


@pytest.mark.promise("released-names")
@pytest.mark.parametrize(
    ("module", "name", "keywords"),
    [
        (
            "phones.keywords",
            "PhoneKeywords",
            """address password user key_file ssh_host ssh_port host_key routing registry_mirror
            registry docker_config wifi data_path_port cleanup exchange_names
            watchdog ceiling untried_switches drain_below drain_above admission
            after graphical_interface""",
        ),
        ("swarm", "SwarmKeywords", """managers workers labels availability settings"""),
        (
            "stacks.keywords",
            "StackKeywords",
            """swarm file compose stack_name variables secrets logins registry transform_service""",
        ),
    ],
)
def test_the_components_take_each_released_keyword(module: str, name: str, keywords: str) -> None:
    taken = getattr(importlib.import_module(f"components.{module}"), name).__annotations__
    assert {*keywords.split()} <= taken.keys()
