"""Seeded applications with one mounted folder, for the rules that hold for every folder.

The limits are so small here that a few files reach them. As a program, this module plans the
applications with the `components` of its working directory, which may be an older release's.
"""

import base64
import json
import random
import subprocess
import sys
from dataclasses import replace
from importlib import import_module
from pathlib import Path

MAX_FILES, CONFIG_BYTES = 12, 8000
FOLDERS = ("", "", "lib/", "lib/deep/", "vendor/", "uploads/")
NAMES = ("main.py", "util.py", "index.html", "a.jpg", "b.txt", "secrets.env", "README.md", "app.db")
NEVER_SENT = (".gitkeep", ".keep", ".DS_Store", ".cloudlet/state", "__pycache__/main.pyc")
_MOUNTS = (
    *(["./d:/src"], ["./d:/src:ro"], ["./d:/data"], ["./d:/src:ro"]),
    ["./d:/src:ro", "inner:/src/lib"],
    *([{"x-cloudlet-role": role}] for role in ("import", "mirror", "release")),
)


def shrink_limits(set_attribute=setattr):
    from components.compose import load_compose  # noqa: F401, PLC0415

    for name, module in [*sys.modules.items()]:
        if name.startswith(("components.compose.translation", "components.compose.folders")):
            if hasattr(module, "MAX_FILES"):
                set_attribute(module, "MAX_FILES", MAX_FILES)
            if hasattr(module, "LARGEST"):
                set_attribute(module, "LARGEST", {**module.LARGEST, "config": CONFIG_BYTES})


def _write(file, content):
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_bytes(content)


def git(folder, *words):
    identity = ("-c", "user.name=a", "-c", "user.email=a@example.org")
    subprocess.run(["git", *identity, *words], cwd=folder, check=True, capture_output=True)


def generate(app, seed):
    """Writes an application that mounts ``d``, with nothing but files that are sent."""
    chance = random.Random(seed)
    mounts = [*chance.choice(_MOUNTS)]
    if isinstance(mounts[0], dict):
        mounts[0] = mounts[0] | {"type": "bind", "source": "./d", "target": "/src"}
        mounts[0]["read_only"] = mounts[0]["x-cloudlet-role"] == "release"
    services = {"web": {"image": "web:1", "volumes": mounts}}
    text = json.dumps({"services": services, "volumes": {"inner": {}}})
    _write(app / "compose.yaml", text.encode())
    (app / "d").mkdir(mode=chance.choice([0o755, 0o755, 0o700]))
    # A written role release is refused for a large folder.
    counts = [0, 1, 3, 6] if '"release"' in text else [0, 1, 3, 6, 9, 16]
    for _ in range(chance.choice(counts)):
        name = chance.choice(FOLDERS) + chance.choice(NAMES)
        start = b"SQLite format 3\0" if name.endswith(".db") else b""
        _write(app / "d" / name, start + chance.randbytes(chance.choice([0, 9, 9, 900, 3000])))
    if chance.random() < 0.3:
        (app / "d/link").symlink_to("main.py")


def add_unsent_files(app, seed):
    """Adds what running the code, git and a desktop leave in the folder."""
    chance = random.Random(f"unsent {seed}")
    folders = [app / "d", *sorted(path for path in (app / "d").rglob("*") if path.is_dir())]
    for folder in folders:
        for name in chance.sample(NEVER_SENT, chance.choice([0, 1, 2])):
            _write(folder / name, b"unsent")
        for number in range(chance.choice([0, 1, 2, 8])):
            _write(folder / f"__pycache__/{number}.pyc", chance.randbytes(chance.choice([9, 3000])))


def add_repository(app, seed):
    """Commits the application with some ignored files, or leaves it without git."""
    chance = random.Random(f"git {seed}")
    if chance.random() < 0.3:
        return
    patterns = chance.sample(["*.env", "*.jpg", "*.db", "vendor/", "__pycache__", "/d"], 2)
    _write(app / ".gitignore", "\n".join(patterns).encode())
    git(app, "init", "--template=")
    git(app, "add", "-A")
    git(app, "commit", "-m", "first")


def _plan(app, deployed, *, is_inferred):
    """Plans the application after the plan ``deployed``, and describes the result."""
    from components.compose import ComposeError, load_compose  # noqa: PLC0415

    is_older = Path("components/moving_in/app_folder.py").exists()
    package = "components.moving_in" if is_older else "components.storage.folders"
    last_deployment = import_module(f"{package}.last_deployment")
    fingerprints = import_module(f"components.services{'' if is_older else '.specs'}.fingerprints")
    disk = import_module(f"{package}.app_folder").AppFolder(app, app.parent)
    known = dict(last_deployment.parse(deployed.get("state", ())).folders)
    for volume, folder in known.items():
        if folder.role == "release":
            known[volume] = replace(folder, archive=lambda: base64.b64decode(deployed["archive"]))
        elif is_inferred:
            role = folder.role if folder.mark and folder.role == "mirror" else None
            known[volume] = type(folder)(role=role, mark=folder.mark, is_inferred=True)
    options = {"stack": "app", "variables": {}, "imports": True, "known_folders": known}
    try:
        spec = load_compose(["compose.yaml"], disk=disk, **options)
    except ComposeError as error:
        return {"error": str(error)}
    inputs = (
        {"service": f"app_{key}", "storage": last_deployment.storage_of(spec, key, {})}
        for key in spec.services
    )
    (folder,) = spec.data_folders
    return {
        "role": folder.role,
        "mark": folder.mark,
        # Unlike a service's repr, its fingerprint stays when the model gains a field.
        "services": {key: fingerprints.spec_digest(one, ()) for key, one in spec.services.items()},
        "archive": base64.b64encode(b"".join(part.data for part in spec.configs.values())).decode(),
        "state": [
            {"type": "pulumi-python:dynamic/cloudlet:Rollout", "inputs": own} for own in inputs
        ],
    }


if __name__ == "__main__":
    sys.path[0] = str(Path.cwd())
    shrink_limits()
    plans = {
        app: _plan(Path(app), deployed, is_inferred="inferred" in sys.argv)
        for app, deployed in json.load(sys.stdin).items()
    }
    json.dump(plans, sys.stdout)
