"""Finds the mistakes in a lab's config file for which Pulumi's own error would mislead. The Pulumi
program checks the settings, and all files that they name."""

import json
import os
import re
from collections.abc import Callable
from pathlib import Path
from typing import Final

from cloudlet.errors import SetupError
from components.base import user_files
from components.project import lab_key
from components.project.folder import lab_folder
from components.project.hints import hint
from components.project.layout import current_layout
from components.project.own_program import is_own_program

from . import config_size, lab_yaml
from .lab_location import (
    CHANGING,
    PROJECT,
    Invocation,
    declares_keys,
    has_wrong_namespace,
    missing_file,
    state_file,
    state_files,
)

_READING_FILE: Final = ("up", "update", "preview", "watch")
# What Pulumi encrypts with a passphrase: a nonce and the text, both in padded Base64.
_ENCRYPTED: Final = re.compile(r"v1:[\w+/]{16}:([\w+/]{4})*[\w+/]{2}[\w+/=]{2}")
# A smaller file fits, even if JSON escapes most of its characters.
_SMALL: Final = 32 * 1024
# In labs of the first release, the keys' prefix may be a different project name.
_LABS_KEY = re.compile(r"^ +[\"']?(cloudlet:|[\w-]+:phones\b)", re.MULTILINE)


def is_lab_file(file: Path) -> bool:
    """Returns whether this ``Pulumi.<lab>.yaml`` has cloudlet's keys, or is an own program's."""
    try:
        return _LABS_KEY.search(user_files.read_text(file)) is not None or is_own_program()
    except user_files.FileTooLargeError:
        # A command for this lab then reports the limit.
        return True


def lacks_authority(file: Path) -> bool:
    """Returns whether a lab config has HTTPS hostnames, but no certificate authority for them. It
    only scans the text for config keys, because running Pulumi would make each `up` 1 s slower."""
    text = file.read_text("utf-8", "replace") if file.is_file() else ""
    keys = set(re.findall(r"^ +[\"']?cloudlet:(\w+)", text, re.MULTILINE))
    return "names" in keys and not keys & {"authority", "certificate", "acme"}


def check(stack: str) -> None:
    """Raises SetupError unless the lab exists and its ``Pulumi.<lab>.yaml`` is valid."""
    if "PULUMI_OPTION_CONFIG_FILE" in os.environ:
        check_limits(Path(os.environ["PULUMI_OPTION_CONFIG_FILE"]))
        return
    file = lab_folder() / f"Pulumi.{stack}.yaml"
    if file.is_file():
        if mistake := lab_yaml.mistake(file):
            raise SetupError(mistake)
        if not is_lab_file(file):
            raise SetupError(
                f"{file} is not a lab's file, because none of its keys begins with `cloudlet:`. "
                f"Go to the folder of your labs, or make one with `{hint('init')}` in an empty "
                "folder. If this is your own program with cloudlet's components, first run "
                "`pulumi preview`"
            )
    elif "PULUMI_BACKEND_URL" not in os.environ and stack not in _with_state():
        raise SetupError(missing_file(file, stack))


def check_command(about: Invocation, state: Path | None) -> None:
    """Raises SetupError if the lab's config file does not do for this Pulumi command. ``state``
    is the folder of a `file://` backend."""
    file, reads_file = about.lab_file, about.command in _READING_FILE
    if about.stack is None:
        return
    if not file.is_file():
        # Pulumi would only list the keys that it misses.
        has_state = state and state_file(state, about.project, about.stack)
        if reads_file and about.config_file and not file.exists():
            raise SetupError(
                f"there is no {file}: correct --config-file or PULUMI_OPTION_CONFIG_FILE"
            )
        if reads_file and has_state and not about.config_file:
            raise SetupError(missing_file(file, about.stack))
    elif about.command not in (*CHANGING, "preview", "config"):
        check_limits(file)
    elif mistake := lab_yaml.mistake(file):
        raise SetupError(mistake)
    elif reads_file and _is_renamed(about, state):
        raise SetupError(
            f"Pulumi.yaml has the name {about.project}, but the keys of {file.name} begin with "
            f"`{PROJECT}:`. Write `name: {PROJECT}` in Pulumi.yaml"
        )
    elif reads_file or (about.command == "config" and about.words[1:2] != ("rm",)):
        _check_secrets(file, state)


def _check_secrets(file: Path, state: Path | None) -> None:
    key = lab_key.read(file)
    if key.is_service:
        return
    # Pulumi would write a new salt. Only Pulumi Cloud keeps the key itself.
    if state and key.secrets and not key.value:
        raise SetupError(
            f"{file.name} has secrets, but no encryptionsalt, and a new one would not open them; "
            "restore that line, as from git. If the lab is deployed, `pulumi stack export` prints "
            "its value as salt"
        )
    # Pulumi would only say "bad value".
    for path, text in key.secrets.items():
        if key.value and not _ENCRYPTED.fullmatch(text):
            raise SetupError(
                f"{file.name}: {path.removeprefix(f'{PROJECT}:')}: the text after `secure:` is "
                "not an encrypted value; restore it, as from git, or delete the entry, and write "
                f"it with `{hint('secret', set='NAME')}`"
            )


def check_limits(file: Path, name: str = "") -> None:
    """Raises SetupError if a YAML file exceeds a limit, which Pulumi itself does not check.
    A missing or invalid file passes. ``name`` is the file's name in the message."""
    try:
        user_files.compose_yaml(user_files.read_bytes(file))
    except user_files.FileTooLargeError as error:
        raise SetupError(f"{name or file.name}: cannot be read: {error.strerror}") from None
    except user_files.YamlLimitError as error:
        raise SetupError(f"{name or file.name}: {error}") from None
    except OSError, ValueError:
        pass


def check_size(about: Invocation, pulumi: Callable[..., str]) -> None:
    """Raises if the lab's configuration is so large that Pulumi would fail with "argument list too
    long". The callback `pulumi` runs a Pulumi command, which decrypts the secrets so that their
    sizes can be measured."""
    file = about.lab_file
    if about.command not in _READING_FILE or not file.is_file() or file.stat().st_size < _SMALL:
        return
    lab = (f"--stack={about.stack}", f"--config-file={file}")
    entries = json.loads(pulumi("config", "--json", "--show-secrets", *lab))
    values = {key: entry["value"] for key, entry in entries.items()}
    if excess := config_size.excess(values):
        largest = max(values, key=lambda key: len(values[key]))
        raise SetupError(
            f"{file.name}: {largest}: the settings are {excess} bytes too long, because Pulumi "
            "passes them all in one environment variable of at most 128 KiB. Move long values "
            "into files, and name these under `secrets:` or `configs:` in the compose file"
        )


def _is_renamed(about: Invocation, state: Path | None) -> bool:
    """Returns whether Pulumi would miss cloudlet's keys, or create a second lab, because the
    project has a new name."""
    if not has_wrong_namespace(about.lab_file, about.project):
        return False
    projects = (PROJECT, about.project)
    known = [name for name in projects if state and state_file(state, name, about.stack or "")]
    return declares_keys(about.directory) or known == [PROJECT]


def _with_state() -> set[str]:
    return {file.name.partition(".json")[0] for file in state_files(current_layout().state)}
