"""Checks that a config is valid YAML or JSON, for the extension key ``x-cloudlet-format``."""

import json

import yaml

from components.base import user_files
from components.compose.node import YamlNode
from components.project.plan_data import PLACEHOLDER

FORMAT = "x-cloudlet-format"


def check_format(data: bytes, wanted: YamlNode, source: YamlNode) -> None:
    """Reports the first YAML or JSON syntax error in ``data``. The message gives the line's number
    but not its text, which may be secret."""
    kind = wanted.choice("yaml", "json")
    if data.startswith(PLACEHOLDER.encode()):
        return
    try:
        if kind == "json":
            json.loads(data)
        else:
            user_files.check_yaml_syntax(data)
    except user_files.YamlLimitError as error:
        remedy = str(error)
    except RecursionError:
        remedy = "it is nested too deeply; use fewer levels"
    except json.JSONDecodeError as error:
        remedy = f"check commas and quotes in line {error.lineno} and above it"
    except yaml.MarkedYAMLError as error:
        line = error.problem_mark.line + 1 if error.problem_mark else 1
        remedy = f"check spaces and quotes in line {line} and above it"
    except UnicodeError, yaml.YAMLError:
        remedy = "save it as UTF-8 text"
    else:
        return
    source.problem(f"the content is not {kind.upper()}; {remedy}")
