"""A message that a program's author can get names no key of a lab's file."""

import ast
import re

import pytest

from components.project import program_terms
from components.project.folder import SOURCE

OF_A_LAB = re.compile(
    r"cloudlet:(?!index)[a-z]\w+|(?<!imports in )[Tt]he lab's (config )?file\b"
    r"|\bssh\.(admins|allowPasswords|privateKeyFile)"
)
FOLDERS = ("components", "cloudlet/operations/monitoring", "cloudlet/operations/volumes")
# Only deploy() has these features.
ONLY_WITH_DEPLOY = re.compile(
    r"config/|names/(acme|proxy|public)|https_status|protection|program_terms|stack_settings"
)


@pytest.fixture(autouse=True)
def own_program(monkeypatch):
    monkeypatch.setattr(program_terms, "is_own_program", lambda: True)


def texts_for_a_program(node):
    match node:
        case ast.Expr(value=ast.Constant()) | ast.keyword(arg="lab"):
            return
        case ast.Call(func=ast.Name(id="set_secret")):
            return
        case ast.Call(func=ast.Name(id="setting_name"), args=[ast.Constant(value=key)]):
            yield program_terms.setting_name(key)
        case ast.Call(func=ast.Name(id="phone_setting"), args=[_, ast.Constant(value=key)]):
            yield program_terms.phone_setting("one", key)
        case ast.Constant(value=str(text)):
            yield text
        case _:
            for child in ast.iter_child_nodes(node):
                yield from texts_for_a_program(child)


@pytest.mark.integration
def test_each_message_asks_for_the_name_of_its_setting():
    left = [
        f"{file.name}: {text}"
        for folder in FOLDERS
        for file in (SOURCE / folder).rglob("*.py")
        if not ONLY_WITH_DEPLOY.search(str(file.relative_to(SOURCE)))
        for text in texts_for_a_program(ast.parse(file.read_bytes()))
        if OF_A_LAB.search(text)
    ]
    assert left == [], "use components/project/program_terms.py"


def test_each_key_that_a_script_prints_has_a_name_for_programs():
    left = [
        f"{file.name}: {line}"
        for file in (SOURCE / "components/scripts").rglob("*.sh")
        if not re.search("names|floating_address|certificate", file.name)
        for line in file.read_text().splitlines()
        if not line.lstrip().startswith("#")
        if OF_A_LAB.search(program_terms.with_setting_names(line))
    ]
    assert left == []


def test_a_stack_beside_a_lab_has_keywords_only_for_its_own_settings(monkeypatch):
    monkeypatch.setattr(program_terms, "is_own_program", lambda: False)
    with program_terms.reading_keywords("Stack"):
        assert program_terms.setting_name("cloudlet:logins") == "Stack(logins=…)"
        assert program_terms.setting_name("cloudlet:names") == "cloudlet:names"
    assert program_terms.setting_name("cloudlet:logins") == "cloudlet:logins"


def test_a_script_names_the_address_as_the_argument_of_its_phone():
    printed = program_terms.with_setting_names("phones.phone-1.address is 10.0.0.1, but")
    assert printed == 'Phone("phone-1", address=…) is 10.0.0.1, but'
