"""A lab whose file needs no Pulumi, and templates to add to it."""

import base64
import json
import re
from dataclasses import dataclass, field
from pathlib import Path

import yaml

from cloudlet.lab_file import lab_drafts
from cloudlet.operations.catalogue.install import install
from cloudlet.operations.configuration.add import add
from cloudlet.operations.configuration.lab_edit import LabEdit
from cloudlet.operations.pulumi_cli import PulumiStack
from cloudlet.program import stack_files
from components.base.user_files import read_yaml

LAB = {
    "phones": {"phone-1": {"address": "10.0.0.1", "role": "manager"}},
    "ssh": {"user": "cloudlet", "privateKeyFile": "id"},
}


def encrypted(value):
    return {"secure": base64.b64encode(value.encode()).decode()}


def _dumped(config):
    return yaml.dump({"config": config}, Dumper=getattr(yaml, "CSafeDumper", yaml.SafeDumper))


def _decrypted(value):
    if isinstance(value, list):
        return [*map(_decrypted, value)]
    if not isinstance(value, dict):
        return value
    if value.keys() == {"secure"}:
        return base64.b64decode(value["secure"]).decode()
    return {key: _decrypted(each) for key, each in value.items()}


def _as_text(value):
    return value if isinstance(value, str) else json.dumps(value)


@dataclass(frozen=True, kw_only=True)
class FileLab(PulumiStack):
    """Reads and writes the lab's file as `pulumi config --path` does."""

    processors: dict = field(default_factory=dict)

    @classmethod
    def at(cls, root: Path, **settings):
        config = {f"cloudlet:{key}": value for key, value in (LAB | settings).items()}
        (root / "Pulumi.school.yaml").write_text(_dumped(config))
        return cls(name="school", config_file=root / "Pulumi.school.yaml")

    @property
    def root(self):
        return self.file.parent

    @property
    def written(self):
        config = read_yaml(lab_drafts.current(self.file))["config"]
        return {key.removeprefix("cloudlet:"): value for key, value in config.items()}

    def configuration(self):
        return {
            f"cloudlet:{key}": {
                "value": _as_text(_decrypted(value)),
                "secret": _decrypted(value) != value,
            }
            for key, value in self.written.items()
        }

    def read_state(self):
        phones = {name: {"facts": {"architecture": it}} for name, it in self.processors.items()}
        stack = {"type": "pulumi:pulumi:Stack", "outputs": {"phones": phones}}
        return {"deployment": {"resources": [stack]}}

    def set_all(self, values):
        for path, value in values.items():
            typed = re.fullmatch(r"true|false|[1-9][0-9]*", value)
            self._change(path, json.loads(value) if typed else value)

    def set_text(self, path, value):
        self._change(path, value)

    def set_secret(self, path, value):
        self._change(path, encrypted(value.removesuffix("\n")))

    def unset(self, path):
        self._change(path, None)

    def get(self, path):
        found = {f"cloudlet:{key}": value for key, value in self.written.items()}
        for step in _steps(path):
            found = found[step]
        return _decrypted(found)

    def _change(self, path, value):
        inner = config = {f"cloudlet:{key}": each for key, each in self.written.items()}
        *steps, last = _steps(path)
        for step, following in zip(steps, [*steps[1:], last], strict=False):
            inner = inner.setdefault(step, [] if isinstance(following, int) else {})
        if value is None:
            del inner[last]
        elif isinstance(last, int):
            inner[last : last + 1] = [value]
        else:
            inner[last] = value
        lab_drafts.current(self.file).write_text(_dumped(config))

    def add(self, app, name="", *, yes=False):
        lines = []
        install(self, app, name, self.root, lines.append, yes=yes)
        return "\n".join(lines)

    def add_path(self, path, name=""):
        lines = []
        add(self, [self.root / path], name, self.root, lines.append)
        return "\n".join(lines)

    def lab(self):
        return LabEdit(self, self.root).lab()

    def stacks(self):
        """What `up` would deploy."""
        return stack_files.read_stacks(self.lab(), self.root)

    def environment(self, stack, service="web"):
        return self.stacks().specs[stack].services[service].environment


def _steps(path):
    found = re.findall(r'\["([^"]+)"\]|\[(\d+)\]|([^.\[]+)', path)
    return [int(index) if index else quoted or plain for quoted, index, plain in found]


def write_template(catalogue: Path, name, compose, settings="", **about):
    folder = catalogue / "blueprints" / name
    folder.mkdir(parents=True, exist_ok=True)
    (catalogue / "LICENSE").write_text("Do as you like.\n")
    (folder / "docker-compose.yml").write_text(compose)
    (folder / "template.toml").write_text(settings)
    (folder / "meta.json").write_text(json.dumps(about))
    return folder


def everything_in(folder: Path):
    return {file: file.is_file() and file.read_bytes() for file in folder.rglob("*")}
