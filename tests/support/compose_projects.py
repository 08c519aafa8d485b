"""Generates Compose projects with overrides, ``include``, ``extends`` and several documents.

The pools of names and values are small, so that files often set the same key in different forms.

The projects avoid most differences that docs/reference/compose-files.md lists for merging. Because
Compose may drop an entry that repeats an earlier one, no pair or mount is written twice, each
service has ``extends`` in one file at most, and only one of the top-level files has ``include``.
"""

from __future__ import annotations

import itertools
import json
import posixpath
import random
from dataclasses import dataclass
from pathlib import Path
from typing import Any

# A service depends on, and extends, only those after it.
_SERVICES = ("web", "job", "db")
_FOLDERS = (".", "sub", "sub/deep", "other", "lib")
_TEXTS = (
    *("one", "two words", "", "${A}", "${B:-b}", "$C", "${D-d}", "${A:+set}", "$$A", "a=b"),
    *("${COMPOSE_PROJECT_NAME}", "${UNSET:-${B}}", "{{.Node}}"),
)
_DURATIONS = ("5s", "1m30s", "1.5h", "1d", "1w2d", "${WAIT:-7s}")
_CONDITIONS = ("service_started", "service_healthy", "service_completed_successfully")


@dataclass(frozen=True)
class _Tagged:
    tag: str
    value: Any


def write(folder: Path, seed: int) -> Path:
    """Writes the project of this seed into ``folder``, and returns the folder."""
    for name, text in _Project(random.Random(seed)).files().items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    return folder


def _yaml(value: Any) -> str:
    if isinstance(value, _Tagged):
        return f"{value.tag} {_yaml(value.value)}"
    if isinstance(value, dict):
        return "{" + ", ".join(f'"{key}": {_yaml(item)}' for key, item in value.items()) + "}"
    if isinstance(value, list):
        return f"[{', '.join(map(_yaml, value))}]"
    return json.dumps(value)


class _Project:
    def __init__(self, dice: random.Random) -> None:
        self._dice = dice
        self._files: dict[str, str] = {}
        self._folder = "."
        self._extending: set[str] = set()
        self._written: set[tuple[str, str]] = set()
        self._numbers = itertools.count()
        self._makers = {
            name.removeprefix("_key_"): getattr(self, name)
            for name in dir(self)
            if name.startswith("_key_")
        }
        self._keys = dice.sample(sorted({*self._makers, *self._scalars()}), 7)
        self._keys += dice.sample(["build", "depends_on", "env_file", "environment", "volumes"], 2)

    def files(self) -> dict[str, str]:
        for folder in _FOLDERS:
            self._write_plain_files(folder)
        self._compose_file("lib/common.yaml", ("more", "base"), chance=1)
        self._compose_file("sub/deep/compose.yaml")
        self._compose_file("sub/base.yaml", includes=["deep/compose.yaml"])
        self._compose_file("sub/prod.yaml")
        self._compose_file("other/compose.yaml", includes=["../sub/deep/compose.yaml"])
        includes = [
            *("sub/base.yaml", "other/compose.yaml", "other/compose.yaml"),
            {"path": ["sub/base.yaml", "sub/prod.yaml"]},
            {"path": ["sub/base.yaml", "sub/prod.yaml"], "env_file": ["a.env", "other/b.env"]},
            {"path": "sub/prod.yaml", "project_directory": "other"},
        ]
        self._compose_file("compose.yaml", includes=includes, chance=1)
        if self._chance(0.6):
            is_first = '"include"' not in self._files["compose.yaml"]
            self._compose_file("compose.override.yaml", includes=includes * is_first)
        return self._files

    def _write_plain_files(self, folder: str) -> None:
        for name in (".env", "a.env", "b.env"):
            values = (f"{folder}/{name}", f"'{name} $A'", '"${B:-none}!"', "")
            lines = [f"{key}={self._one(*values)}" for key in self._some(*"ABCD")]
            if name == ".env" and self._chance(0.2):
                lines += self._some("COMPOSE_PROFILES=extra", "COMPOSE_PROJECT_NAME=shop")
            self._files[f"{folder}/{name}"] = "".join(f"{line}\n" for line in lines)
        for name in ("one.txt", "two.txt"):
            self._files[f"{folder}/{name}"] = f"{folder}/{name}"

    def _compose_file(
        self, path: str, names: tuple[str, ...] = _SERVICES, includes: Any = (), chance: float = 0.6
    ) -> None:
        self._folder = posixpath.dirname(path) or "."
        documents = [self._document(path, names, chance)]
        if includes and self._chance(0.6 if path == "compose.yaml" else 0.2):
            documents[0]["include"] = self._some(*includes, most=2)
        if path == "compose.yaml":
            for name, service in documents[0]["services"].items():
                service["image"] = f"{name}:1"
            documents[0] = self._objects(1) | documents[0]
        if self._chance(0.1):
            documents.append(self._document(path, names, 0.6))
        self._files[path] = "\n---\n".join(map(_yaml, documents)) + "\n"

    def _document(self, path: str, names: tuple[str, ...], chance: float) -> dict[str, Any]:
        present = [name for name in names if self._chance(chance)]
        services = {name: self._service(name) for name in present}
        common = posixpath.relpath("lib/common.yaml", self._folder)
        for index, name in enumerate(present):
            if name in self._extending:
                continue
            if present[index + 1 :] and self._chance(0.2 if names == _SERVICES else 0.7):
                services[name]["extends"] = self._one(present[-1], {"service": present[index + 1]})
            elif name in _SERVICES[:2] and self._chance(0.25):
                services[name]["extends"] = {"file": common, "service": self._one("base", "more")}
            if "extends" in services[name]:
                self._extending.add(name)
        return {"services": services} | ({} if path == "compose.yaml" else self._objects(0.15))

    def _objects(self, chance: float) -> dict[str, Any]:
        def volume() -> Any:
            name = self._one("fixed", "${COMPOSE_PROJECT_NAME}-kept")
            return self._one(None, {"name": name}, {"labels": self._pairs("x", "y")})

        def network(number: int) -> Any:
            pools = [{"subnet": f"10.{number}.{self._one(1, 2)}.0/24"}]
            labels = self._pairs("x", "y")
            return self._one(
                None, {"attachable": True}, {"labels": labels}, {"ipam": {"config": pools}}
            )

        def content() -> Any:
            return {"file": self._one("one.txt", "./two.txt")}

        sections = {
            "volumes": {"data": volume(), "cache": None},
            "networks": {"front": network(1), "back": network(2)},
            "secrets": {"first": content(), "second": content()},
            "configs": {"first": content(), "second": content()},
        }
        return {key: value for key, value in sections.items() if self._chance(chance)}

    def _service(self, name: str) -> dict[str, Any]:
        service: dict[str, Any] = {}
        for key in dict.fromkeys(self._keys):
            if not self._chance(0.4):
                continue
            maker = self._makers.get(key)
            value = maker(name) if maker else self._one(*self._scalars()[key])
            if key in ("configs", "secrets", "volumes"):
                value = [self._numbered(item) for item in value]
            if value is not None and self._chance(0.12):
                value = _Tagged(self._one("!override", "!reset"), value)
            elif key in ("deploy", "healthcheck", "logging", "ulimits") and self._chance(0.2):
                inner = self._one(*value)
                value[inner] = _Tagged(self._one("!override", "!reset"), value[inner])
            service[key] = value
        return service

    def _numbered(self, item: Any) -> Any:
        return item | {"x-number": next(self._numbers)} if isinstance(item, dict) else item

    def _scalars(self) -> dict[str, tuple[Any, ...]]:
        return {
            "command": ("run 'a b' ${A}", ["run", "$B"], [], "", None),
            "entrypoint": ("sh -c", ["/init"], [], None),
            "hostname": ("alpha", "beta"),
            "user": ("1000", "1000:${GID:-50}", "nobody", ""),
            "working_dir": ("/app", "/srv/${D:-d}", ""),
            "stop_signal": ("SIGINT", "SIGQUIT"),
            "stop_grace_period": _DURATIONS,
            "init": (True, False, "${FLAG:-true}"),
            "read_only": (True, False, "${FLAG:-false}"),
            "tty": (True, False),
            "restart": ("always", "no", "on-failure", "on-failure:3", "unless-stopped"),
            "shm_size": ("64m", 0, "0", "1gb", 8388608),
            "mem_limit": ("64m", "1g", 0),
            "cpus": (0.5, "1.5", 0),
            "pids_limit": (50, -1, 0),
            "profiles": (["extra"], ["extra", "debug"], []),
        }

    def _key_build(self, _name: str) -> Any:
        keys = {
            "context": self._one(".", "./api", "../shared"),
            "dockerfile": self._one("Dockerfile.prod", "docker/Dockerfile"),
            "target": self._one("prod", "dev"),
            "args": self._pairs(*"ABX", may_lack=True),
        }
        return self._one("./api", ".", self._part(keys), self._part(keys))

    def _key_environment(self, _name: str) -> Any:
        return self._pairs(*"ABCX", may_lack=True)

    def _key_labels(self, _name: str) -> Any:
        return self._pairs("A", "x.y", "z", may_lack=True)

    def _key_sysctls(self, _name: str) -> Any:
        return self._form({key: next(self._numbers) for key in self._some("net.a", "net.b")})

    def _key_env_file(self, _name: str) -> Any:
        optional = {"path": self._one("a.env", "gone.env"), "required": False}
        raw = {"path": "b.env", "format": "raw"}
        files = self._some("a.env", "b.env", ".env", "./a.env", optional, raw)
        return self._one(files, files, "a.env", "b.env")

    def _key_label_file(self, _name: str) -> Any:
        return self._one(self._some("a.env", "b.env", "./a.env"), "a.env")

    def _key_depends_on(self, name: str) -> Any:
        later = _SERVICES[_SERVICES.index(name) + 1 :] if name in _SERVICES else ("db",)
        names = self._some(*later) if later else []
        options = {"restart": self._chance(0.7), "required": self._chance(0.5)}
        long = {key: {"condition": self._one(*_CONDITIONS)} | self._part(options) for key in names}
        return self._one(names, long)

    def _key_volumes(self, _name: str) -> Any:
        here = "${PWD}/files" if self._folder == "." else "../files"

        def mount(target: str) -> Any:
            source = self._one("data", "cache", "./files", "./one.txt", "/srv/x", here)
            mode = self._one("", "", ":ro", ":rw", ":ro,rw", ":rw,ro", ":z")
            kind = "volume" if source.isalpha() else "bind"
            long = {"type": kind, "source": source, "target": target}
            short = f"{source}:{target}{self._one('', '', '/')}{mode}"
            memory = {"type": "tmpfs", "target": target}
            shorts = [short] * 3 * self._is_new(posixpath.basename(source), target)
            anonymous = [target] * self._is_new("", target)
            return self._one(*shorts, *anonymous, long, long | {"read_only": True}, memory)

        return [mount(target) for target in self._some("/one", "/two", "/three")]

    def _key_tmpfs(self, _name: str) -> Any:
        return self._one("/tmp", self._some("/tmp", f"/run:size={next(self._numbers) + 1}m"))

    def _key_ports(self, name: str) -> Any:
        first = 1000 * (1 + (*_SERVICES, "base", "more").index(name))
        return self._some(
            *(f"{first}:80", f"{first}:80/udp", f"127.0.0.1:{first + 1}:81", 82, "83/udp"),
            *(f"{first + 4}-{first + 5}:84-85", f"0.0.0.0:{first}:80"),
            {"target": 80, "published": str(first)},
            {"target": 84, "published": first + 4, "protocol": "tcp"},
            {"target": 86, "published": str(first + 6), "mode": "host"},
        )

    def _key_networks(self, _name: str) -> Any:
        names = self._some("front", "back", "default")
        long = {key: self._one(None, {}, {"aliases": self._some("x", "y")}) for key in names}
        return self._one(names, long)

    def _key_secrets(self, _name: str) -> Any:
        return self._some(
            self._one("first", {"source": "first"}),
            self._one("second", {"source": "first", "target": "/run/secrets/second"}),
            {"source": "second", "target": "/etc/key", "mode": 0o400},
        )

    def _key_configs(self, _name: str) -> Any:
        first = self._one("first", {"source": "second", "target": "/first"})
        named = {"source": self._one("first", "second"), "target": "/etc/app.conf"}
        return self._some(first, "second", named)

    def _key_healthcheck(self, _name: str) -> Any:
        keys = {
            "test": self._one("true", ["CMD", "check", "$A"], ["CMD-SHELL", "a || b"], ["NONE"]),
            "interval": self._one(*_DURATIONS),
            "timeout": self._one(*_DURATIONS),
            "start_period": self._one(*_DURATIONS),
            "disable": self._chance(0.4),
        }
        return self._part(keys)

    def _key_extra_hosts(self, _name: str) -> Any:
        lines = ("nas=10.0.0.1", "nas:10.0.0.2", "nas=10.0.0.1,10.0.0.3", "six=[::1]", "six:::2")
        hosts = {"nas": self._one("10.0.0.1", ["10.0.0.4", "10.0.0.2"]), "up": "host-gateway"}
        return self._one(self._some(*lines), self._part(hosts))

    def _key_dns(self, _name: str) -> Any:
        return self._one("10.0.0.1", self._some("10.0.0.1", "10.0.0.2", "${DNS:-}"))

    def _key_dns_search(self, _name: str) -> Any:
        return self._one("a.test", self._some("a.test", "b.test"))

    def _key_dns_opt(self, _name: str) -> Any:
        return self._some("ndots:1", "ndots:2", "rotate")

    def _key_cap_add(self, _name: str) -> Any:
        return self._some("NET_ADMIN", "SYS_TIME", "CHOWN")

    def _key_cap_drop(self, _name: str) -> Any:
        return self._some("ALL", "MKNOD", "NET_RAW")

    def _key_group_add(self, _name: str) -> Any:
        return self._some("audio", "video", "mail", "dialout", 44, "20", most=1)

    def _key_ulimits(self, _name: str) -> Any:
        limits = (100, 200, {"soft": 10, "hard": 20}, {"soft": 30, "hard": 40})
        return {key: self._one(*limits) for key in self._some("nofile", "nproc")}

    def _key_logging(self, _name: str) -> Any:
        options = self._part({"max-size": self._one("1m", "2m"), "max-file": self._one("3", 4)})
        return self._part({"driver": self._one("json-file", "local"), "options": options})

    def _key_deploy(self, _name: str) -> Any:
        constraints = self._some("node.labels.a==1", "node.role==manager")
        keys = {
            "replicas": self._one(0, 1, "${COUNT:-1}"),
            "labels": self._pairs("x", "y"),
            "resources": {"limits": self._part({"memory": self._one("64m", "1g"), "cpus": "0.5"})},
            "placement": {"constraints": constraints},
        }
        return self._part(keys)

    def _pairs(self, *names: str, may_lack: bool = False) -> Any:
        def value(name: str) -> Any:
            number = next(self._numbers)
            texts = (f"{text}#{number}" for text in _TEXTS)
            chosen = self._one(*texts, number, number + 0.5, True, "", *[None] * 6 * may_lack)
            return chosen if self._is_new(name, repr(chosen)) else number

        return self._form({name: value(name) for name in self._some(*names)})

    def _is_new(self, key: str, value: str) -> bool:
        is_new = (key, value) not in self._written
        self._written.add((key, value))
        return is_new

    def _form(self, pairs: dict[str, Any]) -> Any:
        lines = [key if value is None else f"{key}={value}" for key, value in pairs.items()]
        return self._one(pairs, lines)

    def _part(self, keys: dict[str, Any]) -> dict[str, Any]:
        return {key: keys[key] for key in self._some(*keys)}

    def _some(self, *options: Any, most: int = 3) -> list[Any]:
        return self._dice.sample(options, self._dice.randint(1, min(most, len(options))))

    def _one(self, *options: Any) -> Any:
        return self._dice.choice(options)

    def _chance(self, share: float) -> bool:
        return self._dice.random() < share
