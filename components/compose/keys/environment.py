"""Reads a service's environment: ``env_file`` first, then ``environment``."""

import re
from collections.abc import Callable, Iterable, Mapping

from components.base import missing_content
from components.base.user_files import FileTooLargeError
from components.compose.node import YamlNode
from components.compose.report import KEPT, Report, use_compose
from components.compose.templates import for_swarm
from components.compose.translation.dotenv import parse_env, parse_raw
from components.project.submodules import NotCheckedOutError

Read = Callable[[str], "bytes | str"]
# A value, and its node in the compose file.
_Placed = tuple[str, YamlNode]


def read_bytes(
    path: str, read: Read, node: YamlNode, *, required: bool = True, may_be_encrypted: bool = False
) -> bytes | None:
    """Reads a file that the compose file refers to. On failure, it returns ``None`` and reports an
    error at the YAML ``node``, unless the file is missing and not ``required``. With
    ``may_be_encrypted``, the caller decides about SOPS ciphertext."""
    try:
        content = read(path)
    except (FileTooLargeError, NotCheckedOutError) as error:
        node.problem(f"file {node.shown} cannot be read: {error.strerror}")
    except OSError as error:
        reason = error.strerror or "it cannot be read"
        if required or not isinstance(error, FileNotFoundError):
            node.problem(f"file {node.shown}: {reason}; write the path of a file beside this one")
    except ValueError:
        node.problem(f"file {node.shown} is not a path; write the path of a file")
    else:
        data = content.encode() if isinstance(content, str) else content
        check = missing_content.why_missing if may_be_encrypted else missing_content.why_unusable
        if not (why := check(data)):
            return data
        node.problem(f"file {node.shown} {why}")
    return None


def environment(
    layers: Iterable[Mapping[str, YamlNode]], variables: Mapping[str, str], read: Read
) -> dict[str, _Placed]:
    """Returns the container's variables with their nodes, sorted by name as by the Docker CLI.

    ``layers`` has the service's keys in each compose file. Within a file, ``environment`` overrides
    ``env_file``. A later file overrides an earlier one, unless the later value is empty.
    """
    merged: dict[str, _Placed] = {}
    for layer in layers:
        of_layer = _from_files(layer["env_file"], variables, read) if "env_file" in layer else {}
        if "environment" in layer:
            written = _written(layer["environment"], variables, merged)
            for name in written.keys() & of_layer.keys():
                (own, file), (value, _) = of_layer[name], written[name]
                if value == variables.get(name):
                    file.report.of(_path(file)).note_shadowing(name, own, variables)
            of_layer |= written
        for name, (value, place) in of_layer.items():
            if "\0" in value:
                place.problem("contains a NUL character; remove it")
            elif value or name not in merged or not merged[name][0]:
                merged[name] = (for_swarm(value), place)
            else:
                place.warn(KEPT)
    return dict(sorted(merged.items()))


def _path(file: YamlNode) -> str:
    return (file.entries()["path"] if file.is_mapping else file).bare


def _written(
    values: YamlNode, variables: Mapping[str, str], before: Mapping[str, _Placed]
) -> dict[str, _Placed]:
    assigned: dict[str, _Placed] = {}
    # A list item's name may come from a secret variable, so messages show only literal names.
    items = values.value if isinstance(values.value, list) else []
    shown = [item for item in items if type(item) is str] if items else values.pairs()
    for name, node in values.pairs().items():
        if not name or "=" in name or "\0" in name:
            node.problem("is not a name for a variable; write a name without =")
            continue
        value = None if node.value is None else node.scalar()
        if _inherits(name, value, variables, node):
            value = variables[name]
            node.report.mark_variable(node.path, name, value)
        if value is not None:
            assigned[name] = (value, node)
            if name.endswith(" "):
                node.warn("has a space in its name; write NAME=value without spaces around =")
        elif ":" in name:
            node.warn("has no value, so cloudlet leaves it out; in a list, write NAME=value")
        elif node.report.compose:
            if (node.report.source, node.path) not in node.report.inserted:
                node.report.left_out[name] = None
        elif name not in before and name in shown:
            node.report.without_value(name)
    return assigned


def _inherits(name: str, value: str | None, variables: Mapping[str, str], place: YamlNode) -> bool:
    """Whether an environment entry takes its value from the stack's variable of the same name.

    An entry without a value does. So does one with an empty value, as in the Docker CLI, unless the
    variable is a lab-wide secret.
    """
    if value or name not in variables:
        return False
    origin = place.report.origins.get(name)
    if value is None or origin is None or not origin.is_shared:
        return True
    if variables[name]:
        place.warn(
            f"{name} stays empty; to give it the value of {origin.key}, write {name}: ${{{name}}} "
            "under environment"
        )
    return False


def _from_files(node: YamlNode, variables: Mapping[str, str], read: Read) -> dict[str, _Placed]:
    assigned: dict[str, _Placed] = {}
    files = node.items() if node.is_list else [node]
    for item in files:
        for name, value in _from_file(item, variables, read).items():
            item.report.mark(item.path, value)
            assigned[name] = (value, item)
    return assigned


def _from_file(node: YamlNode, variables: Mapping[str, str], read: Read) -> dict[str, str]:
    required = True
    path_node = node
    if node.is_mapping:
        fields = node.fields({"path", "required", "format"})
        if "path" not in fields:
            node.problem("has no path; write path: with the file's name")
            return {}
        path_node = fields["path"]
        required = fields.read("required", YamlNode.boolean, True)
    path = path_node.name()
    if not path.strip():
        return {}
    node.report.secret_files.add(path)
    content = read_bytes(path, read, path_node, required=required)
    if content is None:
        return {}
    try:
        text = content.decode("utf-8-sig")
    except UnicodeDecodeError:
        path_node.problem(f"file {path_node.shown} is not UTF-8 text; write one that is")
        return {}
    return _parse_lines(text, path_node, variables)


def _parse_lines(text: str, node: YamlNode, variables: Mapping[str, str]) -> dict[str, str]:
    values: dict[str, str] = {}
    quoted: list[str] = []
    for number, raw in enumerate(text.split("\n"), start=1):
        line = raw.removesuffix("\r").lstrip()
        if not line or line.startswith("#"):
            continue
        name, equals, value = line.partition("=")
        if not name or any(letter in name for letter in " \t"):
            is_shell = re.match(r"export\s+\w+=", line)
            why = "remove export" if is_shell else "write NAME=value"
            node.problem(f"file {node.shown}, line {number}: there is no name before the =; {why}")
            continue
        if len(value) > 1 and value[0] == value[-1] and value[0] in "'\"":
            quoted.append(name)
        if _inherits(name, value if equals else None, variables, node):
            values[name] = variables[name]
        elif equals:
            values[name] = value
    theirs = parse_env(text, variables, Report(source=node.bare), {})
    raw = parse_raw(text, variables)
    if differ := [
        name for name in raw if name not in quoted and theirs.get(name, raw[name]) != raw[name]
    ]:
        node.warn(
            f"file {node.shown}: docker stack deploy keeps comments, spaces and $ in the values "
            f"of {', '.join(differ)}; if the file is for docker compose, {use_compose()}"
        )
    if quoted:
        node.warn(
            f"file {node.shown}: docker stack deploy keeps the quotes around the values of "
            f"{', '.join(quoted)}; remove the quotes"
        )
    return values
