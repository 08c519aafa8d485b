"""The YAML reader returns PyYAML's values for each file within the limits."""

import random
from pathlib import Path

import pytest
import yaml

from components.base import user_files
from components.base.user_files import YamlError, YamlLimitError, load_yaml
from components.project.folder import SOURCE


def test_the_shipped_files_keep_their_values():
    files = [*SOURCE.glob("Pulumi*.yaml"), *SOURCE.glob("stacks/**/*.yml")]
    assert len(files) > 3
    for file in files:
        assert user_files.read_yaml(file) == yaml.safe_load(file.read_bytes()), file


def test_random_text_gives_the_values_of_pyyaml_or_a_yaml_error():
    pieces = ["a: ", "b: ", "\n", "\n  ", "- ", "[", "]", "{", "}", ", ", "&x ", "*x ", "<<: "]
    pieces += ["yes", "010", "1:30", "2020-13-01", "!!bool ", "!!int ", "'q'", '"\\ud800"']
    chance = random.Random(1)
    for _ in range(1000):
        text = "".join(chance.choices(pieces, k=chance.randint(1, 7)))
        try:
            expected = yaml.load(text, yaml.CSafeLoader)
        except yaml.YAMLError, ValueError, LookupError:
            with pytest.raises(YamlError, match=r"^line \d"):
                load_yaml(text)
        else:
            if "..." not in repr(expected):
                assert load_yaml(text) == expected, text


def test_the_size_limit_is_exact(tmp_path):
    file = tmp_path / "file"
    file.write_bytes(bytes(4 * 1024**2))
    assert len(user_files.read_bytes(file)) == 4 * 1024**2
    file.write_bytes(bytes(4 * 1024**2 + 1))
    with pytest.raises(user_files.FileTooLargeError):
        user_files.read_bytes(file)


def test_a_file_without_an_end_is_refused():
    with pytest.raises(user_files.FileTooLargeError):
        user_files.read_bytes(Path("/dev/zero"))


def test_the_nesting_limit_is_exact_and_follows_aliases():
    def nested(outer):
        return f"- &a {'[' * 50}x{']' * 50}\n- {'[' * outer}*a{']' * outer}"

    assert load_yaml(nested(49))
    with pytest.raises(YamlLimitError, match=r"line 2, .* nested more than 100"):
        load_yaml(nested(50))


def test_the_limit_on_values_is_exact_and_does_not_count_keys():
    entries = ", ".join(f"k{n}: x" for n in range(368))
    text = f"- &a {{{entries}}}\n" + "- *a\n" * 270
    assert len(load_yaml(text)) * 369 + 1 == 100_000
    with pytest.raises(YamlLimitError, match=r"line 272, .* 100000 values"):
        load_yaml(text + "- x")


@pytest.mark.parametrize(
    ("text", "told"),
    [
        (r'a: "\U99999999"', "line 1, column 7: .* no whole character"),
        (r'a: "\ud83d\ude00"', "line 1, column 7: .* no whole character"),
        ("é: @b", "line 1, column 4: .* begins with @ must be in quotes"),
        ("a:\n\tb: 1", "line 2, column 1: .* a tab as indentation"),
        ("a: 1\n\tb: 2", "line 2, column 1: .* a tab as indentation"),
        ("é: {b:}", "line 1, column 6: .* write a space after the colon"),
        ("é: 1\nb:2\nc: 3", "line 2, column 1: .* write a space after b:"),
        ("é:\n  b:2\n  c: 3", "line 2, column 3: .* write a space after b:"),
        ("a:\n    b: 1\n  c: 2", "line 3, column 3: .* different indentation"),
        ('a: "b" c', "line 1, column 8: .* text after the end of a value"),
        ("a: [b", r"line 1, column 4: .* the \[ is not closed"),
        ("a: !%ed%a0%80 b", "characters that YAML forbids"),
    ],
)
@pytest.mark.parametrize(
    ("encoding", "line_end"), [("utf-8", "\n"), ("utf-8-sig", "\r\n"), ("utf-16", "\r\n")]
)
def test_a_mistake_is_named_with_its_place(text, told, encoding, line_end):
    with pytest.raises(YamlError, match=told):
        load_yaml(text.replace("\n", line_end).encode(encoding))


def test_tabs_between_tokens_are_spaces():
    text = b"a:\tb\t# c\nd: [1,\t2]\t\n"
    assert load_yaml(text) == {"a": "b", "d": [1, 2]}
    user_files.check_yaml_syntax(text)


def test_a_list_in_brackets_takes_a_url_with_a_query():
    assert load_yaml("[curl, http://web/health?full=1]") == ["curl", "http://web/health?full=1"]


def test_an_endless_number_is_refused():
    with pytest.raises(YamlLimitError, match="1000 characters"):
        load_yaml("a: 1" + ":1" * 1000)


@pytest.mark.parametrize("first", ["*", "!", "!!", "@", "%", "`", "|", ">"])
def test_a_mistake_does_not_repeat_an_unquoted_password(first):
    with pytest.raises(user_files.YamlError) as raised:
        user_files.load_yaml(f"a: {first}Sesame77")
    assert "esame77" not in str(raised.value)
