"""Interpolates variables into a compose file, and tracks which values messages may show."""

from collections.abc import Mapping

from components.base.typed_passwords import is_credential_name

from . import origin
from .checks import empty_credentials
from .interpolate import Missing, TemplateError
from .report import VARIABLE_PLACES, Report, as_secret, join
from .spelling import misspelt_variable
from .yaml_text import Value


class Text(str):
    """An interpolated string. Messages use ``shown``, which is the uninterpolated form if a
    variable is secret. ``keys`` names the Pulumi config keys that define its variables. ``broken``
    means that interpolation failed with a reported error. ``unset`` lists undefined variables.
    ``marked`` shows their places (:func:`empty_credentials.marked`), and ``has_typo`` says that
    one of them resembles a defined variable."""

    template: str = ""
    marked: str = ""
    has_typo: bool = False
    shown: str
    keys: str
    broken: bool
    unset: tuple[str, ...]
    used: tuple[str, ...]

    def changed(self, value: str) -> Text:
        """Returns ``value`` as a ``Text`` that messages show like this one, hiding its secrets."""
        text = Text(value)
        vars(text).update(vars(self))
        return text

    def after(self, prefix: str) -> Text:
        text = self.changed(prefix + self)
        text.shown = prefix + self.shown
        return text


def fill(value: Value, variables: Mapping[str, str], path: str, report: Report) -> Value:
    """Interpolates each ``${NAME}`` in every string of ``value``, except in mapping keys."""
    places: dict[Missing, list[str]] = {}
    filled = _fill(value, variables, path, report, places)
    for missing, paths in places.items():
        near = "" if missing.empty else misspelt_variable(missing.name, variables)
        report.problem(paths[0], _undefined(missing, len(paths) - 1, near))
    return filled


def _fill(
    value: Value,
    variables: Mapping[str, str],
    path: str,
    report: Report,
    places: dict[Missing, list[str]],
    *,
    follows: str = "",
) -> Value:
    """``follows`` is the value's key in a mapping, or the option before it in a list."""
    if isinstance(value, dict):
        return {
            key: _fill(item, variables, join(path, key), report, places, follows=key)
            for key, item in value.items()
        }
    if isinstance(value, list):
        return [
            _fill(item, variables, f"{path}[{index}]", report, places, follows=_option(before))
            for index, (before, item) in enumerate(zip([None, *value], value, strict=False))
        ]
    if not isinstance(value, str) or "$" not in value:
        return value
    broken, unset, used = False, (), ()
    try:
        result = report.interpolate(path, value, variables, compose=report.compose)
    except TemplateError as error:
        report.problem(path, str(error))
        text, broken = Text(""), True
    else:
        for missing in result.missing:
            places.setdefault(missing, []).append(path)
        text, broken, unset = Text(result.text), bool(result.missing), result.unset
        used = result.used
        text.marked = empty_credentials.marked(result, value, variables, compose=report.compose)
        empty = empty_credentials.among(result, text.marked, key=follows)
        for variable in unset:
            report.without_value(variable.name, bare=variable.bare)
            if near := misspelt_variable(variable.name, variables):
                text.has_typo = True
                report.warn(path, f"variable {variable.name} is not defined; did you mean {near}?")
            if variable.name in empty or (near and is_credential_name(near)):
                report.empty_credentials.setdefault((report.source, path), {})[variable.name] = near
    text.keys = origin.keys(used, report.origins)
    text.shown = str(text) if used and origin.may_show(used, report.origins) else value
    text.broken, text.used = broken, used
    text.template = value
    report.used.update(used)
    report.note_stand_ins(path, used)
    text.unset = tuple(variable.name for variable in unset)
    if text.unset:
        report.unset_at[report.source, path] = text.unset
    return text


def _option(word: Value) -> str:
    return word if isinstance(word, str) and word.startswith("-") and "=" not in word else ""


def not_set(name: str) -> str:
    """Returns the error message for a value that is invalid because ``name`` is undefined."""
    return _undefined(Missing(name=name), 0)


def _undefined(missing: Missing, further: int, near: str = "") -> str:
    name = missing.name
    what = "is empty" if missing.empty else "is not defined"
    reason = f" ({missing.message})" if missing.message else ""
    more = f" ({further} more place{'s use' if further > 1 else ' uses'} it)" if further else ""
    typo = f"did you mean {near}? Otherwise " if near else ""
    return (
        f"variable {name} {what}{reason}{more}; {typo}write it {VARIABLE_PLACES}, give a default "
        f"here, as in ${{{name}:-…}}, or {as_secret(name)}"
    )
