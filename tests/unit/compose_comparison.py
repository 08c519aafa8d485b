"""Compares cloudlet's reading of an application with that of ``docker compose config``.

``python -m tests.unit.compose_comparison PATH…`` does so for any folders or compose files. Without
a path, it records Compose's answers for the applications in ``tests/golden/applications``.
"""

from __future__ import annotations

import json
import posixpath
import shutil
import subprocess
import sys
from collections import Counter
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from components.compose import ComposeError, Origin, Service, StackSpec, load_compose
from components.compose.data_folders import RELEASE_LABEL, RELEASE_SUFFIX, key_of
from components.compose.templates import ESCAPED
from components.config.fields import compose_files
from components.mounted_folders.app_folder import AppFolder

GOLDEN = Path(__file__).parents[1] / "golden" / "applications"
APPLICATIONS = sorted(path for path in GOLDEN.iterdir() if path.is_dir())
_COMPARED = ("environment", "command", "entrypoint", "ports", "volumes", "tmpfs", "network_mode")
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
    answer = subprocess.run(
        [program, "-p", "app", *file, "config", "--format", "json"],
        cwd=folder,
        env={"HOME": _HOME, "PWD": str(folder)},
        capture_output=True,
        text=True,
        check=True,
    )
    text = answer.stdout.replace("$$", "$").replace(_HOME, "~").replace(str(folder), ".")
    whole = json.loads(text)
    for service in whole["services"].values():
        for mount in service.get("volumes", ()):
            if mount["type"] == "volume" and "source" in mount:
                mount["source"] = whole["volumes"][mount["source"]]["name"]
    return {
        name: {key: service[key] for key in _COMPARED if service.get(key) is not None}
        for name, service in whole["services"].items()
    }


def differences(spec: StackSpec, services: Mapping[str, Any]) -> Iterator[str]:
    """Apart from the translations that docs/reference/compose-files.md lists."""
    # A service that fills a volume has the name of its config, or the label of a version.
    fillers = {
        *spec.configs,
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
                {tuple(other["entrypoint"] or [""]) if "entrypoint" in other else ()},
            ),
            "ports": ({(it.published, it.target, it.protocol) for it in mine.ports}, _open(other)),
        }
        for key, (left, right) in pairs.items():
            if left != right:
                yield f"{name}.{key}: ours {left - right}, Compose's {right - left}"
        yield from _mount_differences(mine, other)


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
        found = mounts.pop(target, None)
        if found not in [(*it, each.get("read_only", False)) for it in allowed]:
            yield f"{mine.name}.volumes: ours {found}, Compose's {each}"
    for target in mounts:
        if target != "/dev/shm" and not target.startswith(tuple(parents)):
            yield f"{mine.name}.volumes: only we mount {target}"


def _verdict(path: Path, program: str) -> tuple[str, list[str]]:
    try:
        services = theirs(path, program)
        lines = list(differences(ours(path), services))
    except subprocess.CalledProcessError as error:
        return "refused by Compose", error.stderr.splitlines()[-1:]
    except ComposeError as error:
        return "refused", list(error.problems)
    return "taken, but different" if lines else "taken and equal", lines


def main() -> None:
    program = shutil.which("docker-compose") or sys.exit("put docker-compose on the PATH")
    counts = Counter[str]()
    for path in map(Path, sys.argv[1:]):
        verdict, lines = _verdict(path, program)
        counts[verdict] += 1
        for line in lines:
            print(f"{path}: {verdict}: {line}")
    for path in () if counts else APPLICATIONS:
        path.with_suffix(".json").write_text(json.dumps(theirs(path, program), indent=2) + "\n")
    print(", ".join(f"{count} {verdict}" for verdict, count in counts.items()) or "recorded")


if __name__ == "__main__":
    main()
