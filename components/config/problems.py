"""Turns pydantic's validation errors for a lab's config file into messages with a suggested fix."""

import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Annotated, Any, cast, get_args, get_origin

from pydantic import BaseModel, TypeAdapter, ValidationError
from pydantic.fields import FieldInfo

from components.base.errors import CloudletError
from components.compose.spelling import TYPING_MISTAKE, nearest
from components.project import http_bind
from components.project.hints import set_secret

from .fields import quoted

Path = tuple[str | int, ...]
_KEY_MARKER = "[key]"  # pydantic's mark for an error in a map's key instead of its value

# A placeholder for a user-defined key, such as a phone's name.
_ANY = "NAME"
_NO_SEPARATOR = "has no value; write NAME: value, with a colon and a space"
# Spellings of true and false in YAML 1.1.
_SWITCHES = {"true": "true", "yes": "true", "on": "true", "false": "false", "no": "false"} | {
    "off": "false"
}
# A number with the unit that its key implies.
_UNIT = re.compile(r"\s*([0-9]{1,9})\s*(?:%|°|°?C)\s*", re.ASCII)


class ConfigError(CloudletError):
    """An invalid configuration. ``problems`` has one line for each error."""

    def __init__(self, problems: Iterable[str]) -> None:
        self.problems = tuple(problems)
        super().__init__("\n".join(self.problems))


@dataclass(frozen=True, kw_only=True)
class ConfigProblem:
    """One error in a lab's config file. ``text`` is printed after ``path``, the setting's key path.

    ``invalidates`` makes later checks skip the value; it is false if only the key's name is wrong.
    ``missing`` marks an absent key, for which one of its ``alternatives`` would also do. ``meant``
    is the key that the user probably intended.
    """

    path: Path
    text: str
    invalidates: bool = True
    missing: bool = False
    alternatives: tuple[Path, ...] = ()
    meant: Path = ()

    def __str__(self) -> str:
        return f"{format_path(self.path)}: {self.text}"


def format_path(path: Path) -> str:
    """Formats a key path as ``phones.phone-2.address`` or ``cleanup[0]``."""
    spelled = ""
    for part in path:
        if isinstance(part, int):
            spelled += f"[{part}]"
        else:
            plain = re.fullmatch(r"[\w-]+", part)
            spelled += ("." if spelled else "") + (part if plain else repr(part))
    return spelled


def kind(value: object) -> str:
    """Names the YAML type of a value in plain words, for an error message."""
    if isinstance(value, bool):
        return "true or false"
    if isinstance(value, int | float):
        return "a number"
    if isinstance(value, Mapping):
        return "a map"
    return "a list" if isinstance(value, list) else "text"


def describe(error: ValidationError, model: type[BaseModel]) -> list[ConfigProblem]:
    """Converts pydantic's errors for ``model`` into ``ConfigProblem`` objects."""
    problems: list[ConfigProblem] = []
    errors = error.errors(include_url=False)
    # YAML reads {a:b} and {a=b} as a key without a value.
    joined = {
        detail["loc"]
        for detail in errors
        if detail["input"] is None and re.search("[:=]", str(detail["loc"][-1:]))
    }
    for detail in errors:
        path = detail["loc"]
        named = path[-1:] == (_KEY_MARKER,)
        path = path[:-1] if named else path
        if path in joined:
            if not named:
                problems.append(ConfigProblem(path=path, text=_NO_SEPARATOR))
            continue
        text = _text(detail["type"], path, detail.get("ctx", {}), detail["input"], model)
        if detail["type"].endswith("_than_equal") or isinstance(detail["input"], float | bool):
            text += _meaning(_field(path, model))
        is_unknown = detail["type"] == "extra_forbidden"
        meant = is_unknown and not _is_variable(path, detail["input"]) and _suggest_key(path, model)
        problems.append(
            ConfigProblem(
                path=path,
                text=text,
                invalidates=not named,
                missing=detail["type"] == "missing",
                meant=(*path[:-1], meant) if meant else (),
            )
        )
    return problems


def deduplicate(problems: Iterable[ConfigProblem]) -> list[ConfigProblem]:
    """Drops each "is missing" error whose key is already reported as misspelt."""
    listed = list(problems)
    meant = {problem.meant for problem in listed}
    return [
        problem
        for problem in listed
        if not (problem.missing and meant & {problem.path, *problem.alternatives})
    ]


def _text(
    fault: str, path: Path, context: Mapping[str, Any], value: object, model: type[BaseModel]
) -> str:
    owner, last = _owner(path, model), str(path[-1])
    if fault == "extra_forbidden":
        return f"unknown key; {_unknown_key_advice(path, value, model)}"
    if path[2:] == ("variables", http_bind.NAME):
        return http_bind.WRONG_VALUE
    if fault == "missing":
        return f"is missing: {_known(owner)[last].description}"
    if fault == "value_error":
        return str(context["error"])
    if value is None and _accepts(path, "", model):
        return 'is empty; write "" for an empty text, or remove this setting'
    if value is None or fault == "too_short":
        return "is empty; write a value, or remove this setting"
    if fault == "literal_error":
        return f"must be {context['expected']}, not {_shown(value)}"
    if fault == "greater_than_equal":
        return f"{value} is too small; write {context['ge']} or more"
    if fault == "less_than_equal":
        return f"{value} is too large; write {context['le']} or less"
    if fault == "model_type":
        return _no_map(last, value, _owner((*path, ""), model))
    return _type_advice(fault, path, value, model)


def _type_advice(fault: str, path: Path, value: object, model: type[BaseModel]) -> str:
    """Returns the error for a value of the wrong type, with what the user has probably meant."""
    if fault.startswith("int") and isinstance(value, str) and (unit := _UNIT.fullmatch(value)):
        return f"must be a whole number without a unit; write {unit[1]}"
    if fault == "bool_type" and path[::2] == ("names", "login") and _may_be_account(value):
        return (
            f"{_wrong_type(fault, value)}; write true. The user is admin, and for a password of "
            f"your own, run {set_secret(f'namePasswords.{path[1]}')}"
        )
    if fault == "string_type" and isinstance(value, int | float):
        return _as_text(value, _field(path, model)) or _wrong_type(fault, value)
    return _wrong_type(fault, value)


def _may_be_account(value: object) -> bool:
    """Returns whether a switch's wrong value may be a user or a password."""
    if isinstance(value, str):
        return value.lower() not in _SWITCHES
    return isinstance(value, dict)


def _meaning(field: FieldInfo | None) -> str:
    """Explains a percentage or temperature setting, in case the user assumed a different unit."""
    if field is None or not re.match("the (percentage|temperature)", field.description or ""):
        return ""
    return f". It is {field.description}. The default is {field.default}"


def _no_map(key: str, value: object, wanted: type[BaseModel]) -> str:
    if key in _known(wanted) and (example := _example(None, wanted)):
        indent = "if it belongs to the name above it, indent it further"
        return f"must be a map, not {kind(value)}; {indent}; otherwise write {example}"
    if example := _example(value, wanted):
        return f"must be a map, not {kind(value)}; write {example}"
    if key == "battery":
        # Without the key, the limit stays on.
        return (
            "must be a map; write {ceiling: 80} to stop charging at 80 %, or {ceiling: 100} for "
            "no limit"
        )
    if isinstance(value, bool):
        remedy = "write {} for the defaults" if value else "remove this key"
        return f"must be a map, not {kind(value)}; {remedy}"
    if key == "backup":
        return f"must be a map, not {kind(value)}; write {{every: 6h}}, or false for no backups"
    return f"must be a map (key: value), not {kind(value)}; its keys are {_list(_known(wanted))}"


_IN_NAME: dict[Path, str] = {
    ("port",): "write the port after the service, as in wiki_web:80",
    ("password",): "for a generated password in front of the name, write login: true",
}


def _unknown_key_advice(path: Path, value: object, model: type[BaseModel]) -> str:
    """Returns what to write instead of the unknown key at ``path``; the surest advice wins."""
    key = str(path[-1])
    if advice := _advice_for_common_mistake(path):
        return advice
    # YAML reads {port:22} as the key "port:22" without a value.
    if value is None and ":" in key:
        return "in YAML, a space must follow the colon after a key"
    if len(path) == 1 and (advice := _advice_for_unindented_entry(value)):
        return advice
    if path in (("alerts",), ("alertsTo",), ("monitoring",)):
        return (
            "for alerts, add the stack monitoring: {file: stacks/monitoring.yml}, and run "
            f"{set_secret('ALERTS_TO')}"
        )
    # The similar key logins is a map of registries.
    if path == ("login",) and isinstance(value, bool):
        return f"did you mean {_as_yaml(('names', _ANY, 'login'))}?"
    if _is_variable(path, value):
        return (
            "for a secret of an application, remove it from the lab's file, and run "
            f"{set_secret(key)}"
        )
    if meant := _suggest_key(path, model):
        return f"did you mean {meant}?"
    if place := _suggest_path(path, model):
        return f"did you mean {_as_yaml(place)}?"
    owner = _owner(path, model)
    valid_keys = f"the keys here are {_list(_known(owner))}"
    # Only a single value below the top level may be a misplaced label or variable.
    if owner is model or isinstance(value, dict | list):
        return valid_keys
    if map_name := _map_that_accepts(key, owner):
        return f"{valid_keys}; for a name of your own, write {map_name}: {{{key}: …}}"
    return valid_keys


def _is_variable(path: Path, value: object) -> bool:
    """Returns whether a top-level key looks like a compose file's variable, such as DB_PASSWORD."""
    return len(path) == 1 and str(path[0]).isupper() and not isinstance(value, dict | list)


def _advice_for_unindented_entry(value: object) -> str | None:
    """Returns the advice for a phone or a stack that stands among the top-level keys."""
    match value:
        case {"compose": str()} | {"file": str()} | {"files": list()}:
            return "if it is a stack, indent it under cloudlet:stacks"
        case {"address": str()}:
            return "if it is a phone, indent it under cloudlet:phones"
        case _:
            return None


def _advice_for_common_mistake(path: Path) -> str | None:
    """Returns the advice for a key that users expect, but whose setting is somewhere else."""
    match path:
        case (str(key), *_) if key.startswith("secrets."):
            return "remove it from the lab's file, and run `pulumi config set` again with --path"
        case (http_bind.NAME,) | ("stacks", _, http_bind.NAME):
            return http_bind.WRONG_PLACE
        case ("swarm", "allow"):
            return "did you mean admit?"
        case ("stacks", stack, "secrets"):
            return f"for a secret of this stack, run {set_secret(f'{stack}.NAME')}"
        case ("phones", phone, "password") | ("phones", phone, "ssh", "password"):
            return f"for this phone's own password, run {set_secret(f'phonePasswords.{phone}')}"
        case ("acme", *_, str(key)) if key.lower().endswith("token"):
            return f"the token is a secret, so run {set_secret('dnsToken')}"
        case ("acme", "email"):
            return "write environment: {LEGO_EMAIL: …}"
        case ("names", _, *inside_name):
            return _IN_NAME.get(tuple(inside_name))
        case _:
            return None


def _map_that_accepts(key: str, owner: type[BaseModel]) -> str | None:
    """Returns the first setting of ``owner`` that is a map of texts, and may have this key."""
    for name, field in _known(owner).items():
        if get_origin(field.annotation) is not dict:
            continue
        try:
            TypeAdapter[object](cast(Any, field.annotation)).validate_python({key: "x"})
        except ValidationError:
            continue
        return name
    return None


def _accepts(path: Path, value: object, model: type[BaseModel]) -> bool:
    """Whether ``value`` is valid at ``path``, which is an entry of a map with user-defined keys."""
    field = _field(path[:-1], model)
    if field is None or get_origin(field.annotation) is not dict:
        return False
    try:
        TypeAdapter[object](get_args(field.annotation)[1]).validate_python(value, strict=True)
    except ValidationError:
        return False
    return True


def _example(value: object, model: type[BaseModel]) -> str:
    extra = cast("dict[str, Any]", model.model_config.get("json_schema_extra") or {})
    either = [key for choice in extra.get("oneOf", [])[:1] for key in choice["required"]]
    needed = [key for key, field in _known(model).items() if field.is_required()] or either
    meant = "…"
    if isinstance(value, str) and len(needed) == 1:
        meant = value if re.fullmatch(r"[\w./~-]+", value) else quoted(value)
    return f"{{{', '.join(f'{key}: {meant}' for key in needed)}}}" if needed else ""


def _as_text(value: float, field: FieldInfo | None) -> str:
    """Returns the error, if any, that would remain if the user quoted the number ``value``."""
    if field is None:
        return ""
    # pydantic keeps a field's type and its checks separately. An optional field has them in its
    # type, and Annotated wants at least one more argument.
    checked = cast(Any, Annotated)[(field.annotation, *field.metadata, None)]
    try:
        TypeAdapter[object](checked).validate_python(str(value))
    except ValidationError as error:
        return str(error.errors()[0].get("ctx", {}).get("error", ""))
    return ""


def _wrong_type(fault: str, value: object) -> str:
    given = kind(value)
    if fault == "string_type":
        quotes = "; write it in quotes, or add `--type string` to `pulumi config set`"
        advice = quotes if isinstance(value, int | float) else ""
        return f"must be text, not {given}{advice}"
    if fault.startswith("int"):
        if isinstance(value, float):
            return "must be a whole number"
        advice = "; write it without quotes" if isinstance(value, str) and value.isdecimal() else ""
        return f"must be a whole number, not {given}{advice}"
    if fault.startswith("bool"):
        switch = _SWITCHES.get(str(value).lower())
        remedy = f"; write {switch} without quotes" if switch else ""
        return f"must be true or false, not {given}{remedy}"
    if fault == "list_type":
        return f"must be a list, as in [a, b], not {given}"
    if fault == "dict_type":
        return f"must be a map (key: value), not {given}"
    return "is not a value that this key can have"


def _shown(value: object) -> str:
    return repr(value) if isinstance(value, str) and len(value) <= 20 else kind(value)


def _suggest_key(path: Path, model: type[BaseModel]) -> str:
    """Returns the valid key most similar to the unknown key at ``path``. Returns an empty string if
    the unknown key more likely belongs under a different parent."""
    key, known = str(path[-1]), _known(_owner(path, model))
    near = nearest(key, known)
    sure = near.startswith(key) or nearest(key, known, alike=TYPING_MISTAKE)
    return near if sure or not _suggest_path(path, model) else ""


def _suggest_path(path: Path, model: type[BaseModel]) -> tuple[str, ...]:
    """Returns the correct path of a misplaced setting; empty if there is no unique match."""
    *around, key = map(str, path)
    places = [*_places(model)]
    if "." in key and (dotted := tuple(key.split("."))) in places:
        return dotted
    # The first candidate matches wifi.password to wifiPassword.
    for name in ("".join([*around[-1:], key]), key):
        matches = [place for place in places if nearest(name, place[-1:], alike=1)]
        beside = [place for place in matches if place[:1] == tuple(around[:1])]
        top = [place for place in matches if len(place) == 1]
        shared = [place for place in matches if _ANY not in place]
        if alone := next(
            (group for group in (beside, top, shared, matches) if len(group) == 1), None
        ):
            return alone[0]
    return ()


def _places(model: type[BaseModel], around: tuple[str, ...] = ()) -> Iterator[tuple[str, ...]]:
    for name, field in _known(model).items():
        yield (*around, name)
        if inner := _model_in(field.annotation):
            chosen = (_ANY,) if get_origin(field.annotation) is dict else ()
            yield from _places(inner, (*around, name, *chosen))


def _as_yaml(place: tuple[str, ...]) -> str:
    first, *inner = place
    return (
        f"cloudlet:{first}"
        + "".join(f": {{{key}" for key in inner)
        + (f": …{'}' * len(inner)}" if inner else "")
    )


def _list(keys: Iterable[str]) -> str:
    return ", ".join(sorted(keys))


def _known(model: type[BaseModel]) -> dict[str, FieldInfo]:
    return {field.alias or name: field for name, field in model.model_fields.items()}


def _field(path: Path, model: type[BaseModel]) -> FieldInfo | None:
    field, inner = None, cast("type[BaseModel] | None", model)
    parts = iter(path)
    for part in parts:
        field = None if inner is None else _known(inner).get(str(part))
        if field is None:
            return None
        inner = _model_in(field.annotation)
        if get_origin(field.annotation) is dict and next(parts, None) is not None:
            field = None
    return field


def _owner(path: Path, model: type[BaseModel]) -> type[BaseModel]:
    """Returns the nested model to which the last key of ``path`` belongs."""
    parts = iter(path[:-1])
    for part in parts:
        field = _known(model).get(str(part))
        inner = None if field is None else _model_in(field.annotation)
        if field is None or inner is None:
            break
        model = inner
        if get_origin(field.annotation) is dict:
            next(parts, None)  # skip the user-defined key
    return model


def _model_in(annotation: object) -> type[BaseModel] | None:
    if isinstance(annotation, type) and issubclass(annotation, BaseModel):
        return annotation
    inner = (_model_in(part) for part in cast("tuple[object, ...]", get_args(annotation)))
    return next((model for model in inner if model is not None), None)
