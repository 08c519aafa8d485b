"""Compose files that other people wrote: what Docker deploys of them is deployed here, and alike.

``CLOUDLET_STACK_FILES`` names their folder. This project keeps no copy of such files, so without it
there is nothing to test. The weekly workflow downloads those of urls.txt.
"""

from __future__ import annotations

import os
import re
import shutil
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path

import pytest

from components.compose import ComposeError, StackSpec
from components.compose.checks.stack_conflicts import conflicts
from components.compose.image_references import registry_of
from tests.support.lab import deployments
from tests.support.lab.corpus import Corpus
from tests.support.lab.harness import PHONES, Lab, Run, wait_for
from tests.support.lab.parity import Objects, differences

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("unused_ports")]

FOLDER = os.environ.get("CLOUDLET_STACK_FILES")
NAMES = sorted(Corpus(folder=Path(FOLDER)).files()) if FOLDER else []
# What their owners set, and have beside them.
VARIABLES = {
    "BACKEND_NETWORK_NAME": "tools",
    "DOMAIN": "lab.example",
    "EMAIL": "me@lab.example",
    "EXTERNAL_DOMAIN": "lab.example",
    "HASHED_PASSWORD": "a-hash",
    "PGID": "1000",
    # The lab of these tests has another in its secrets.
    "POSTGRES_PASSWORD": "a-password",
    "PUID": "1000",
    "ROOT_DOMAIN": "lab.example",
    "ROUTER_NAME": "top",
    "STACK_NAME": "tool",
    "USERNAME": "me",
}
BESIDE = {"secret-ghost-db": "secret"}
LABEL = re.compile(r"node\.labels\.([^ =!]+) *== *([^ ]+)")
# Docker takes these files and does something else than they say.
REFUSED = (
    "is on your computer, not on the phones",
    "write $$ for a plain dollar sign",
    "write the path of a file beside this one",
    "the phones need a registry",
    "Swarm cannot publish a port on one address only",
    "Swarm cannot put a service into the network of a different container",
    "does not go together with networks",
    "cloudlet cannot apply",
)


@dataclass(frozen=True, kw_only=True)
class Outcome:
    """``docker`` and ``ours`` are what each makes of the file; ``None`` where it is not tried."""

    preview: Run
    docker: Objects | None = None
    ours: Objects | None = None


def readable(corpus: Corpus, name: str) -> StackSpec | None:
    try:
        return corpus.spec(name)
    except ComposeError:
        return None


def is_for_this_lab(spec: StackSpec) -> bool:
    """Phones here have images of Docker Hub only, and Docker's own driver of volumes.

    No Docker starts a container that is in the network host and in others. A stack with notes, or
    with no-new-privileges or a service that never restarts, may have keys that only cloudlet obeys.
    """
    services = spec.services.values()
    if spec.notes or any(it.no_new_privileges or it.restart.condition == "none" for it in services):
        return False
    return not any(
        registry_of(service.image)
        or {"host"} < {spec.networks[each.network].name for each in service.attachments}
        or any(mount.volume_driver not in (None, "", "local") for mount in service.mounts)
        for service in services
    )


def batches(specs: Mapping[str, StackSpec]) -> Iterator[dict[str, StackSpec]]:
    """Stacks that can be in one lab."""
    left = dict(specs)
    while left:
        batch: dict[str, StackSpec] = {}
        for name, spec in left.items():
            if not conflicts({**batch, name: spec}):
                batch[name] = spec
        yield batch
        left = {name: spec for name, spec in left.items() if name not in batch}


def make_what_owners_have(lab: Lab, specs: Mapping[str, StackSpec]) -> dict[str, str]:
    """Folders on the phones, and secrets; returns the labels that the phones must have."""
    services = [service for spec in specs.values() for service in spec.services.values()]
    folders = {mount.source for each in services for mount in each.mounts if mount.type == "bind"}
    for phone in PHONES:
        lab.on(phone, "; ".join(f"[ -e {each} ] || mkdir -p {each}" for each in sorted(folders)))
    for spec in specs.values():
        for secret in spec.secrets.values():
            if secret.external:
                lab.on("phone-1", f"echo secret | docker secret create {secret.name} -")
    constraints = [each for service in services for each in service.placement.constraints]
    return {found[1]: found[2] for each in constraints if (found := LABEL.search(each))}


def by_docker(lab: Lab, corpus: Corpus, specs: Mapping[str, StackSpec]) -> Objects:
    networks = sorted(
        {
            network.name
            for spec in specs.values()
            for network in spec.networks.values()
            if network.external and network.name != "host"
        }
    )
    for name in networks:
        lab.on("phone-1", f"docker network create -d overlay --attachable {name}")
    found = corpus.deployed_by_docker(lab, list(specs))
    for name in networks:
        # Ours makes them itself.
        lab.on("phone-1", f"docker network rm {name}")
    return found


def rename_images(corpus, names):
    """All labs of a checkout share the mirror's storage, so a tiny image under a real name, such
    as registry:3, would break them."""
    before_name = re.compile(r"""^ +image: +(&\S+ +)?["']?(?=[\w$])""", re.MULTILINE)
    for file in {file for name in names for file in corpus.files()[name]}:
        file.write_text(before_name.sub(r"\g<0>tiny/", file.read_text()))
    for name in names:
        assert all(it.image.startswith("tiny/") for it in corpus.spec(name).services.values()), name


@pytest.fixture(scope="module")
def outcomes(lab: Lab, tmp_path_factory: pytest.TempPathFactory) -> dict[str, Outcome]:
    assert FOLDER
    folder = tmp_path_factory.mktemp("public") / "files"
    shutil.copytree(FOLDER, folder)
    for name, content in BESIDE.items():
        (folder / name).write_text(content)
    corpus = Corpus(folder=folder, variables=VARIABLES)
    deployments.say_that_ip_vs_is_there(lab)
    lab.configure(stacks={}, routing="mesh")
    lab.up().ok()
    found: dict[str, Outcome] = {}
    specs = {name: spec for name in NAMES if (spec := readable(corpus, name))}
    specs = {name: spec for name, spec in specs.items() if is_for_this_lab(spec)}
    for name in NAMES:
        if name not in specs:
            lab.configure(stacks=corpus.configured([name]), routing="mesh")
            found[name] = Outcome(preview=lab.pulumi("preview"))
    rename_images(corpus, specs)
    corpus.push_images(deployments.tiny_images(), specs, programs=True)
    labels = make_what_owners_have(lab, specs)
    phones = lab.value("phones")
    for phone in phones.values():
        phone["labels"] = {**phone.get("labels", {}), **labels}
    for batch in batches(specs):
        lab.configure(stacks={}, phones=phones, routing="mesh")
        lab.up().ok()
        assert wait_for(lambda: not deployments.left_behind(lab), 30), deployments.left_behind(lab)
        theirs = by_docker(lab, corpus, batch)
        lab.configure(stacks=corpus.configured(batch), phones=phones, routing="mesh")
        preview = lab.pulumi("preview")
        lab.up().ok()
        ours = deployments.inspected(lab)
        for name in batch:
            mine = [
                {key: value for key, value in each.items() if key[1].startswith(f"{name}_")}
                for each in (theirs, ours)
            ]
            found[name] = Outcome(preview=preview, docker=mine[0], ours=mine[1])
    return found


@pytest.mark.skipif(not FOLDER, reason="CLOUDLET_STACK_FILES names no folder")
@pytest.mark.parametrize("name", NAMES or ["none"])
def test_a_public_file_is_deployed_as_by_docker_or_refused_with_the_cause(
    outcomes: dict[str, Outcome], name: str
) -> None:
    found = outcomes[name]
    assert "Traceback" not in found.preview.output
    if found.preview.status != 0:
        assert any(words in found.preview.output for words in REFUSED), found.preview.output
        return
    if found.docker is None or found.ours is None:
        print(f"{name}: previewed only")
        return
    assert found.docker
    unlike = differences(found.docker, found.ours)
    assert [str(each) for each in unlike if each.explained is None] == []
