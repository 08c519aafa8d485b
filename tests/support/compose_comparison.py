"""Compares cloudlet's reading of an application with that of ``docker compose config``.

``python -m tests.support.compose_comparison PATH…`` does so for folders or compose files. Without
a path, it records Compose's answers for the applications in ``tests/golden/applications``, and for
the first generated projects. ``--seeds FIRST COUNT`` compares generated projects, and keeps the
folders of those that differ.
"""

from __future__ import annotations

import argparse
import json
import posixpath
import shutil
import subprocess
import sys
import tempfile
from collections import Counter
from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from components.compose import ComposeError, Origin, Service, StackSpec, load_compose
from components.compose.folders.data_folders import RELEASE_LABEL, RELEASE_SUFFIX, key_of
from components.compose.templates import ESCAPED
from components.config.fields import compose_files
from components.storage.folders.app_folder import AppFolder
from tests.support import compose_projects, compose_settings

GOLDEN = Path(__file__).parents[1] / "golden" / "applications"
APPLICATIONS = sorted(path for path in GOLDEN.iterdir() if path.is_dir())
RECORDED_SERIES = GOLDEN / "generated.jsonl"
_RECORDED_SEEDS = range(30)
EQUAL, DIFFERENT = "taken and equal", "taken, but different"
_HOME = "/home-of-the-comparison"


def ours(path: Path, secrets: Mapping[str, str] | None = None, **variables: str) -> StackSpec:
    files, secrets = compose_files(path), secrets or {}
    disk = AppFolder(files[0].parent, files[0].parent)
    return load_compose(
        [disk.path_of(file) for file in files],
        stack="app",
        variables={**secrets, **variables},
        origins={name: Origin(key=f"secrets.{name}") for name in secrets}
        | {name: Origin(key=f"stacks.app.variables.{name}", plain=True) for name in variables},
        disk=disk,
        builds=True,
        imports=True,
    )


def theirs(path: Path, program: str) -> dict[str, Any]:
    """Compose's services, without paths of this machine. Compose asks no Docker engine for this."""
    path = path.resolve()
    folder, file = (path, []) if path.is_dir() else (path.parent, ["-f", path.name])
    env_file = folder / ".env"
    has_name = env_file.is_file() and b"COMPOSE_PROJECT_NAME=" in env_file.read_bytes()
    answer = subprocess.run(
        [program, *([] if has_name else ["-p", "app"]), *file, "config", "--format", "json"],
        cwd=folder,
        env={"HOME": _HOME, "PWD": str(folder), "DOCKER_HOST": f"unix://{folder}/no-engine"},
        capture_output=True,
        text=True,
        check=True,
    )
    text = answer.stdout.replace("$$", "$").replace(_HOME, "~").replace(str(folder), ".")
    text = text.replace(str(folder.parent), "..")
    whole = json.loads(text)
    for section in ("volumes", "networks"):
        for key, entry in whole.get(section, {}).items():
            # The stack's name takes the place of the project's.
            if entry["name"] == f"{whole['name']}_{key}":
                entry["name"] = f"app_{key}"
    for service in whole["services"].values():
        _insert_objects(service, whole, folder)
    return {
        name: {key: value for key, value in service.items() if value is not None}
        for name, service in whole["services"].items()
    }


def _insert_objects(service: dict[str, Any], whole: Mapping[str, Any], folder: Path) -> None:
    """Adds the top-level definitions to a service's references."""
    for mount in service.get("volumes", ()):
        if mount["type"] == "volume" and "source" in mount:
            volume = whole["volumes"][mount["source"]]
            mount |= {"source": volume["name"], "labels": volume.get("labels", {})}
    for key, attachment in service.get("networks", {}).items():
        service["networks"][key] = whole["networks"][key] | (attachment or {})
    for section in ("secrets", "configs"):
        for reference in service.get(section, ()):
            file = folder / whole[section][reference["source"]].get("file", "")
            if file.is_file():
                reference["content"] = file.read_text(errors="replace")


def differences(spec: StackSpec, services: Mapping[str, Any]) -> Iterator[str]:
    """Apart from the translations that docs/reference/compose-files.md lists."""
    # A service that fills a volume has the name of its config, or the label of a version.
    fillers = {
        *spec.configs,
        *(key for key in spec.services if key.startswith(compose_settings.FILLERS)),
        *(key for key, it in spec.services.items() if RELEASE_LABEL in it.labels),
    }
    if odd := (spec.services.keys() ^ services.keys()) - fillers:
        yield f"services: {sorted(odd)}"
    for name in spec.services.keys() & services.keys():
        mine, other = spec.services[name], services[name]
        pairs = {
            "environment": (
                {(key, value.replace(ESCAPED, "{{")) for key, value in mine.environment.items()},
                {item for item in other.get("environment", {}).items() if item[1] is not None},
            ),
            "command": ({mine.command}, {tuple(other.get("command", ()))}),
            "entrypoint": (
                {mine.entrypoint},
                {_entrypoint(other)},
            ),
            "ports": ({(it.published, it.target, it.protocol) for it in mine.ports}, _open(other)),
        }
        for key, (left, right) in pairs.items():
            if left != right:
                yield f"{name}.{key}: ours {left - right}, Compose's {right - left}"
        yield from _mount_differences(mine, other)
        yield from compose_settings.differences(spec, mine, other)


def _entrypoint(service: Mapping[str, Any]) -> tuple[str, ...]:
    is_cleared = service.get("entrypoint") == [] and service.get("command")
    return ("",) if is_cleared else tuple(service.get("entrypoint", ()))


def _open(service: Mapping[str, Any]) -> set[tuple[int | None, int, str]]:
    return {
        (int(it.get("published", "0").split("-")[0]) or None, it["target"], it["protocol"])
        for it in service.get("ports", ())
        if it.get("host_ip") not in ("127.0.0.1", "::1") and service.get("network_mode") != "host"
    }


def _mount_differences(mine: Service, other: Mapping[str, Any]) -> Iterator[str]:
    mounts = {it.target: (it.type, it.source, it.read_only) for it in mine.mounts}
    configs = {it.target: it.source for it in mine.configs}
    in_memory = [{"type": "tmpfs", "target": it.split(":")[0]} for it in other.get("tmpfs", ())]
    parents: list[str] = []
    for each in (*other.get("volumes", ()), *in_memory):
        target, source = posixpath.normpath(each["target"]), each.get("source", "")
        allowed = [("tmpfs", "")]
        if each["type"] == "bind":
            source = posixpath.normpath(source)
            if source == "/etc/timezone" or configs.get(target) == key_of(source, "file"):
                continue
            parents.append(f"{target}/")
            allowed = [("volume", f"app_{key_of(source, kind)}") for kind in ("", "file")]
            allowed.append(("volume", f"app_{key_of(source)}{RELEASE_SUFFIX}"))
            allowed.append(("bind", source))
        elif each["type"] == "volume":
            allowed = [("volume", source or f"app_{key_of(mine.name + target, 'of')}")]
            labels = next((m.volume_labels for m in mine.mounts if m.target == target), {})
            if compose_settings.own(labels) != each.get("labels", {}):
                yield f"{mine.name}.volumes: ours has the labels {labels}, Compose's {each}"
        found = mounts.pop(target, None)
        if found not in [(*it, each.get("read_only", False)) for it in allowed]:
            yield f"{mine.name}.volumes: ours {found}, Compose's {each}"
    for target in mounts:
        if target != "/dev/shm" and not target.startswith(tuple(parents)):
            yield f"{mine.name}.volumes: only we mount {target}"


def verdict_of(path: Path, program: str) -> tuple[str, list[str]]:
    """Returns the outcome of the comparison, and the differences or the reasons of a refusal."""
    try:
        services = theirs(path, program)
    except subprocess.CalledProcessError as error:
        # This must not end in a traceback, either.
        with suppress(ComposeError):
            ours(path)
        return "refused by Compose", error.stderr.splitlines()[-1:]
    try:
        lines = list(differences(ours(path), services))
    except ComposeError as error:
        return "refused", list(error.problems)
    return DIFFERENT if lines else EQUAL, lines


def _record(program: str) -> None:
    for path in APPLICATIONS:
        path.with_suffix(".json").write_text(json.dumps(theirs(path, program), indent=2) + "\n")
    with tempfile.TemporaryDirectory() as folder, RECORDED_SERIES.open("w") as file:
        for seed in _RECORDED_SEEDS:
            path = compose_projects.write(Path(folder, str(seed)), seed)
            if verdict_of(path, program)[0] in (EQUAL, DIFFERENT):
                print(json.dumps([seed, theirs(path, program)], separators=(",", ":")), file=file)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("paths", nargs="*", type=Path)
    parser.add_argument("--seeds", nargs=2, type=int, metavar=("FIRST", "COUNT"))
    options = parser.parse_args()
    program = shutil.which("docker-compose") or sys.exit("put docker-compose on the PATH")
    paths, counts = options.paths, Counter[str]()
    if options.seeds:
        folder, (first, count) = Path(tempfile.mkdtemp(prefix="compose-")), options.seeds
        paths = (compose_projects.write(folder / str(n), n) for n in range(first, first + count))
    elif not paths:
        _record(program)
    for path in paths:
        verdict, lines = verdict_of(path, program)
        counts[verdict] += 1
        for line in lines:
            print(f"{path}: {verdict}: {line}", flush=True)
        if options.seeds and verdict != DIFFERENT:
            shutil.rmtree(path)
    print(", ".join(f"{count} {verdict}" for verdict, count in counts.items()) or "recorded")
    sys.exit(DIFFERENT in counts)


if __name__ == "__main__":
    main()
