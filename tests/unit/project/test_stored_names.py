"""Names that states and users' programs rely on; without the first, a lab can't be destroyed."""

from __future__ import annotations

import base64
import importlib
import pickle
import pickletools
import re
from pathlib import Path

import dill
import pytest
from pulumi.dynamic import Resource, ResourceProvider
from pulumi.dynamic.dynamic import serialize_provider

import components
from components import moved

# By module and class in `components`, the resource's name in its type. Never rename one: Pulumi
# cannot delete a resource whose module it cannot import.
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
}

NOT_MADE_ANY_MORE = ("Scale", "LostVolumes", "DeliveredImage", "PortHandover", "KeptNetwork")


def stored(module: str, name: str) -> str:
    """What a resource's ``__provider`` holds in the state: two names, and how to call the class."""
    call = pickle.GLOBAL + f"components.{module}\n{name}\n".encode() + pickle.EMPTY_TUPLE
    made = pickle.PROTO + b"\x04" + call + pickle.NEWOBJ + pickle.STOP
    return base64.b64encode(made).decode()


def _module(file: Path) -> str:
    return ".".join(["components", *file.with_suffix("").parts]).replace(".old_names", "")


def test_all_providers_are_in_the_list() -> None:
    folder = Path(components.__file__).parent
    found = {
        (moved.stored_name(_module(file.relative_to(folder))).removeprefix("components."), name)
        for file in folder.rglob("*.py")
        for name in re.findall(r"^class (\w+Provider)\(", file.read_text("utf-8"), re.MULTILINE)
    }
    assert found == PROVIDERS.keys()


@pytest.mark.parametrize(("module", "name"), PROVIDERS)
@pytest.mark.promise("old-states")
def test_a_stored_provider_opens_and_needs_no_arguments(module: str, name: str) -> None:
    opened = dill.loads(base64.b64decode(stored(module, name)))
    assert isinstance(opened, ResourceProvider)
    assert type(opened) is type(getattr(importlib.import_module(f"components.{module}"), name)())


@pytest.mark.parametrize(("module", "name"), PROVIDERS)
def test_a_provider_is_stored_under_the_name_that_older_releases_import(module, name) -> None:
    provider = getattr(importlib.import_module(f"components.{module}"), name)()
    written = pickletools.genops(base64.b64decode(serialize_provider(provider)))
    assert [text for _, text, _ in written if isinstance(text, str)] == [
        f"components.{module}",
        name,
    ]


@pytest.mark.parametrize(
    ("module", "noun"),
    [(key[0], noun) for key, noun in PROVIDERS.items() if noun not in NOT_MADE_ANY_MORE],
)
def test_a_stored_resource_has_the_type_that_the_program_gives_it(module: str, noun: str) -> None:
    resource = getattr(importlib.import_module(f"components.{module}"), noun)
    assert issubclass(resource, Resource)
    assert resource._resource_type_name == f"dynamic/cloudlet:{noun}"


@pytest.mark.parametrize(
    ("module", "name"),
    [
        ("phone", "Phone PhoneArgs Wifi"),
        ("swarm", "Swarm SwarmArgs Member"),
        ("stack", "Stack StackArgs"),
        ("registry", "Registry RegistryArgs"),
        ("roll_call", "RollCall"),
        ("docker_host", "provider"),
        ("dynamic", "Provider run_script tell"),
        ("lab_edge", "read LabArgs"),
        ("outputs", "pages phone facts"),
        ("mocks", "Mocks MockedResource"),
        ("interruption", "end_quietly told_once"),
    ],
)
@pytest.mark.promise("released-names")
def test_users_programs_import_what_a_release_had(module: str, name: str) -> None:
    imported = importlib.import_module(f"components.{module}")
    assert [each for each in name.split() if not hasattr(imported, each)] == []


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
