"""Converts a Dokploy app template into a Swarm stack's files, secrets and hostnames. Does no I/O.

Each secret and hostname first becomes a placeholder (a "mark"), which each output file renders in
its own syntax. So no file contains a secret, and the files stay valid if the lab's domain changes.
"""

import re
import tomllib
from collections.abc import Callable, Container, Iterable, Mapping
from dataclasses import dataclass
from pathlib import PurePosixPath
from typing import Any

from pydantic import BaseModel, Field, ValidationError

from cloudlet.program import sandbox
from components.compose import ComposeError
from components.compose.identifiers import LONGEST_SERVICE
from components.compose.translation.renaming import swarm_name
from components.compose.yaml_text import Value, parse
from components.config.names import PATH
from components.names import name_variables

from . import (
    corrections,
    known_passwords,
    optional_keys,
    password_hashes,
    ports,
    source,
    trusted_proxies,
)
from .marks import MARK, Marks, as_text, unused_name, variable_name

COMPOSE_FILE = "compose.yaml"
_DOMAIN = re.compile(r"\0domain\d+\0")
_LINE = re.compile(r"\s*([A-Za-z_]\w*)\s*=\s*(.*?)\s*", re.DOTALL | re.ASCII)


class _Domain(BaseModel):
    service: str = Field(default="", alias="serviceName")
    port: int = 80
    host: str = "${domain}"
    path: str = "/"


class _TemplateMount(BaseModel):
    path: str = Field(default="", alias="filePath")
    content: str = ""


class _Config(BaseModel):
    domains: list[_Domain] = []
    env: dict[str, Any] | list[str | dict[str, Any]] = []
    mounts: list[_TemplateMount] = []


class _About(BaseModel):
    admin_password: str = Field(default="", alias="adminPassword")


class _TemplateSettings(BaseModel):
    variables: dict[str, Any] = {}
    config: _Config = _Config()


@dataclass(frozen=True, kw_only=True)
class Application:
    """A catalogue template, converted for a lab. ``files`` maps relative paths to texts. ``names``
    maps a hostname to ``STACK_SERVICE:PORT``; ``paths`` maps a hostname, then a URL path, to such a
    target. ``fixed`` has the template variables that contain no secret or hostname, and
    ``with_host`` names the ``.env`` variables that contain a hostname."""

    files: Mapping[str, str]
    secrets: Mapping[str, str]
    names: Mapping[str, str]
    paths: Mapping[str, Mapping[str, str]]
    fixed: Mapping[str, str]
    with_host: list[str]
    warnings: list[str]
    admin_secret: str
    """The secret that is known to become its admin's password; empty if there is none."""
    replacing_secrets: list[str]
    """The secrets that stand in for the template's hard-coded passwords."""
    fixed_passwords: list[str]
    """A description of each hard-coded password that no secret can replace."""
    closed_ports: Mapping[str, list[str]]
    """The template's ports that stay unpublished, by service."""


def convert(
    template: str,
    files: Mapping[str, str],
    stack: str,
    *,
    kept: Mapping[str, str],
    pool: str,
    keeps_passwords: bool = False,
) -> Application:
    """Converts a template into a stack's files, secrets and hostnames. ``kept`` has the secrets of
    an earlier `add`, and ``pool`` is the lab's ``swarm.addressPool``. With ``keeps_passwords``,
    hard-coded passwords stay. Raises ValueError or ComposeError for an invalid template."""
    settings, compose = _read(files)
    correction = corrections.correction_of(template, compose)
    compose = corrections.without_dropped(correction, compose)

    marks = Marks(settings.variables)
    variables = {name: marks.variable(name) for name in marks.written}
    environment = _environment(settings.config, marks)
    mounts = _mounted_files(settings.config, marks, correction.dropped)
    for name, value in _implied_variables(compose, variables, stack).items():
        environment.setdefault(name, value)
    environment |= optional_keys.left_empty(template, compose, environment)

    environment = {
        name: trusted_proxies.in_variable(name, value, pool)
        for name, value in (environment | corrections.variables_of(correction, pool)).items()
    }
    mounts = {path: trusted_proxies.in_file(content, pool) for path, content in mounts.items()}
    services = _services(compose)
    texts = _Texts(compose=compose, environment=environment, mounts=mounts)
    replacing, fixed = [], [*password_hashes.find(services, environment, mounts)]
    if not keeps_passwords:
        replacing, left = _generate_passwords(texts, services, marks, correction.built_in_passwords)
        fixed += left

    names, paths, hosts, warnings = _names(settings.config, marks, stack)
    secret_names = marks.name_secrets(environment, texts.compose)
    admin_password = environment.get(correction.admin_password or _admin_variable(files), "")
    admin_secret = secret_names.get(admin_password, "")
    closed = (
        {} if admin_secret else ports.to_close(services, _proxied(services, names, paths, stack))
    )
    default_host = name_variables.HOST if names else "ENTRY_ADDRESS"
    renderer = _MarkRenderer(hosts=hosts, default_host=default_host, secret_names=secret_names)
    return Application(
        files={
            **{
                name: files[name] for name in (source.LICENSE, source.INSTRUCTIONS) if name in files
            },
            **{path: renderer.mounted_file(content) for path, content in mounts.items()},
            **corrections.override_file(correction, closed),
            ".env": renderer.env_file(environment),
            COMPOSE_FILE: renderer.compose_file(texts.compose, environment),
        },
        secrets=marks.make_secrets(secret_names, kept),
        names=names,
        paths=paths,
        fixed={name: value for name in variables if "\0" not in (value := marks.variable(name))},
        with_host=[name for name, value in environment.items() if _DOMAIN.search(value)],
        warnings=[*warnings, *correction.advice_for(stack, pool)],
        admin_secret=admin_secret,
        replacing_secrets=[secret_names[mark] for mark in replacing],
        fixed_passwords=[*dict.fromkeys(fixed)],
        closed_ports={service: found.closed for service, found in closed.items()},
    )


def _services(compose: str) -> dict[str, dict[str, Value]]:
    """Returns the services as written; none if the file is invalid, which the loader reports."""
    try:
        written = parse(compose, source=source.COMPOSE, tagged=[]).get("services")
    except ComposeError:
        return {}
    services = written if isinstance(written, dict) else {}
    return {name: service for name, service in services.items() if isinstance(service, dict)}


def _admin_variable(files: Mapping[str, str]) -> str:
    """Returns the variable that the template's authors declare as its admin's password. A
    variable's name proves nothing: Vaultwarden's ADMIN_TOKEN leaves its sign-up open."""
    try:
        return _About.model_validate_json(files.get(source.ABOUT, "")).admin_password
    except ValidationError:
        return ""


def _proxied(
    services: Iterable[str],
    names: Mapping[str, str],
    paths: Mapping[str, Mapping[str, str]],
    stack: str,
) -> dict[str, list[int]]:
    """Returns each service's container ports that a hostname leads to."""
    by_path = (target for by_name in paths.values() for target in by_name.values())
    targets = [target.rpartition(":") for target in (*names.values(), *by_path)]
    return {
        service: [int(port) for name, _, port in targets if name == _swarm_service(stack, service)]
        for service in services
    }


def _swarm_service(stack: str, service: str) -> str:
    return f"{stack}_{swarm_name(service, LONGEST_SERVICE - len(f'{stack}_'))}"


@dataclass(kw_only=True)
class _Texts:
    """The parts of a template that may have a password. Only ``compose`` has no marks."""

    compose: str
    environment: dict[str, str]
    mounts: dict[str, str]


def _generate_passwords(
    texts: _Texts, services: known_passwords.Services, marks: Marks, built_in: Container[str]
) -> tuple[list[str], list[str]]:
    """Replaces each hard-coded password in ``texts`` by one secret, in all places that use it.
    Returns the marks of these secrets, and a description of each password that must stay."""
    made: list[str] = []
    left: list[str] = []
    environment = texts.environment
    variables = known_passwords.variables_of(services, environment)
    environment.update(variables)
    for password in known_passwords.find(services, environment, variables, texts.mounts):
        if password.is_hashed or password.text in built_in:
            why = "whose hash it also has" if password.is_hashed else "which a downloaded file has"
            left.append(f"{password.name}, {why}")
            continue
        mark = marks.secret(password.helper, password.name)
        made.append(mark)
        marks.replace_value(password.text, mark)
        for name, value in environment.items():
            if password.is_spelt(value.strip("'\"")) and (name in variables or password.is_unique):
                environment[name] = mark
            elif claims := password.claims_of(value):
                environment[name] = marks.token(mark, claims, name)
            else:
                environment[name] = password.replaced(f"={value}", mark)[1:]
        for path in filter(known_passwords.is_setting, texts.mounts):
            texts.mounts[path] = password.replaced(texts.mounts[path], mark)
        if password.replaced(texts.compose, mark) != texts.compose:
            name = _variable_with(mark, password.name, texts)
            environment[name] = mark
            # Without braces, which a list in YAML's flow style would not allow.
            texts.compose = password.replaced(texts.compose, f"${name}")
    return made, left


def _variable_with(mark: str, purpose: str, texts: _Texts) -> str:
    """Returns a variable that has this secret, or else a name that nothing reads yet."""
    read = re.findall(r"\$\{?(\w+)", texts.compose)
    # A service passes on a variable that it lists without a value.
    read += [
        name for name, value in known_passwords.settings_of(_services(texts.compose)) if not value
    ]
    return next(
        (name for name, value in texts.environment.items() if value == mark),
        unused_name(variable_name(purpose), {*texts.environment, *read, "PWD"}, "_"),
    )


def _mounted_files(config: _Config, marks: Marks, dropped: Container[str]) -> dict[str, str]:
    files: dict[str, str] = {}
    for mount in config.mounts:
        is_file = mount.path and not mount.path.endswith("/")
        if is_file and mount.path not in dropped:
            path = _path(marks.fill(mount.path, "path"))
            files[path] = marks.fill(mount.content, "file")
    return files


def _implied_variables(compose: str, variables: Mapping[str, str], stack: str) -> dict[str, str]:
    """Returns the template's variables that the compose file uses, in upper or lower case. Many
    templates do not list them under env. Dokploy itself sets APP_NAME."""
    known = {name.upper(): value for name, value in {"APP_NAME": stack, **variables}.items()}
    used = re.findall(r"\$\{([A-Za-z_][A-Za-z0-9_]*)\}", compose)
    return {name: known[name.upper()] for name in used if name.upper() in known}


@dataclass(frozen=True, kw_only=True)
class _MarkRenderer:
    """Replaces marks with references to variables, in the syntax of each output file."""

    hosts: Mapping[str, tuple[str, int]]
    """The variable and the container port of each hostname that the proxy serves."""
    default_host: str
    """The variable for any other hostname."""
    secret_names: Mapping[str, str]
    """The variable of each secret, by its mark."""

    def mounted_file(self, content: str) -> str:
        return self._render(content, sandbox.placeholder)

    def env_file(self, environment: Mapping[str, str]) -> str:
        lines: list[str] = []
        for name, value in environment.items():
            rendered = self._render(_quoted(value), lambda variable: "${" + variable + "}")
            lines.append(f"{name}={rendered}\n")
        return "".join(lines)

    def compose_file(self, compose: str, environment: Mapping[str, str]) -> str:
        """Switches to HTTPS each URL that the compose file builds from a hostname's variable."""
        for name, value in environment.items():
            if value in self.hosts:
                _, port = self.hosts[value]
                compose = _use_https(compose, rf"\$(?:{name}\b|\{{{name}\}})", port)
        return compose

    def _render(self, text: str, reference: Callable[[str], str]) -> str:
        # The longest first, because a subdomain contains its domain.
        for host in sorted(self.hosts, key=len, reverse=True):
            variable, port = self.hosts[host]
            text = _use_https(text, re.escape(host), port)
            text = text.replace(host, f"\0{variable}\0")
        text = _DOMAIN.sub(f"\0{self.default_host}\0", text)
        # Each mark that is not a secret's now holds the name of its variable.
        return MARK.sub(lambda mark: reference(self.secret_names.get(mark[0], mark[1])), text)


def _read(files: Mapping[str, str]) -> tuple[_TemplateSettings, str]:
    if missing := [name for name in (source.COMPOSE, source.SETTINGS) if name not in files]:
        raise ValueError(f"it has no file {missing[0]}; cloudlet follows no link")
    try:
        settings = _TemplateSettings.model_validate(tomllib.loads(files[source.SETTINGS]))
    except ValidationError as error:
        first = error.errors()[0]
        place = ".".join(map(str, first["loc"]))
        raise ValueError(f"{source.SETTINGS}: {place}: {first['msg']}") from None
    except tomllib.TOMLDecodeError as error:
        raise ValueError(f"{source.SETTINGS} is not valid TOML: {error}") from None
    # Edited as text: PyYAML would drop comments, and read the port 22222:22 as one number.
    compose = re.sub(r"(?<![\w./])\.\./files\b", f"./{sandbox.FILES}", files[source.COMPOSE])
    # This network belongs to Dokploy's proxy. cloudlet's proxy joins the services' networks.
    return settings, re.sub(r"(dokploy-network:\s+)external: true", r"\1driver: overlay", compose)


def _environment(config: _Config, marks: Marks) -> dict[str, str]:
    """Returns the template's variables. Dokploy parses each entry as a line of an env file."""
    lines: list[str] = []
    definitions = config.env if isinstance(config.env, list) else [config.env]
    for item in definitions:
        lines += (
            [item] if isinstance(item, str) else [f"{key}={as_text(item[key])}" for key in item]
        )
    variables: dict[str, str] = {}
    for line in filter(None, map(_LINE.fullmatch, lines)):
        quoted = re.fullmatch(r"""(["'`])(.*)\1""", line[2], re.DOTALL)
        variables[line[1]] = marks.fill(
            quoted[2] if quoted else line[2].partition(" #")[0], line[1]
        )
    return variables


def _quoted(value: str) -> str:
    """Quotes a value for an env file. ``${NAME}`` and ``${NAME:-default}`` stay references."""
    if re.fullmatch(r"[\w\0@:/.,+=-]*", value):
        return value
    escaped = re.sub(r'["\\]|\$(?!\{[A-Za-z_]\w*(:?-[^${}]*)?\})', r"\\\g<0>", value)
    return f'"{escaped}"'


def _path(written: str) -> str:
    """Returns a template mount's relative path. As in Dokploy, a leading ``/`` is ignored."""
    path = PurePosixPath(sandbox.FILES, written.lstrip("/"))
    # Git runs the programs that a file in .git names.
    if (
        not written.isprintable()
        or len(path.parts) < 2
        or {"..", ".git"} & {*str(path).lower().split("/")}
    ):
        raise ValueError(f"the mount {written} is not a plain file in the application's folder")
    return str(path)


def _names(
    config: _Config, marks: Marks, stack: str
) -> tuple[dict[str, str], dict[str, dict[str, str]], dict[str, tuple[str, int]], list[str]]:
    """Returns a template's proxy routes by hostname, its routes by URL path, the environment
    variable and container port for each hostname placeholder, and warnings."""
    names: dict[str, str] = {}
    hosts: dict[str, tuple[str, int]] = {}
    paths: dict[str, dict[str, str]] = {}
    name_of: dict[str, str] = {}
    warnings: list[str] = []
    for domain in sorted(config.domains, key=lambda domain: domain.path not in ("", "/")):
        host = marks.fill(domain.host, "host")
        target = f"{_swarm_service(stack, domain.service)}:{domain.port}"
        if not domain.service or names.get(name_of.get(host, "")) == target:
            continue
        if host in name_of and re.fullmatch(PATH, path := domain.path.rstrip("/*")):
            paths.setdefault(name_of[host], {})[path] = target
            continue
        if host in name_of:
            warnings.append(
                f"the template sends the path {domain.path} to {target}, but a name cannot have "
                "this path twice or in this form; that part of the application will not work"
            )
            continue
        wanted = f"{stack}-{domain.service}" if names else stack
        name = unused_name(
            re.sub(r"[^a-z0-9]+", "-", wanted.lower())[: 27 if names else 30].strip("-"), names, "-"
        )
        if _DOMAIN.search(host):
            variable = name_variables.host_variable(name) if names else name_variables.HOST
            hosts[host] = (variable, domain.port)
        names[name], name_of[host] = target, name
    return names, paths, hosts, warnings


def _use_https(text: str, host: str, port: int) -> str:
    """Rewrites URLs whose host matches the regex ``host`` to HTTPS, and drops their ``port``."""
    return re.sub(rf"\b(http|ws)s?(://{host})(?::{port}\b|(?!:))", r"\1s\2", text)
