"""Each command, flag, variable, key and page that a message or the manual names exists.

test_spellings.py also runs the commands of `hint` and of the manual through make and the parser.
"""

import json
import re
from functools import cache

import click
import pytest

from cloudlet.make.targets import TARGETS, WITH_SHELL_LINE
from tests.support import printed_texts
from tests.support.command_reference import ROOT, TOP, WORDS

pytestmark = pytest.mark.integration

# Names of other programs, and examples, that look like cloudlet's.
FOREIGN = {
    *("--config-file", "--parallel", "--path", "--plan", "--replace", "--target", "--type"),
    *("--fde", "--minutes", "--token", "CLOUDLET_HOST_WIKI_API", "IFS", "NPM_TOKEN"),
    *("ON_ERROR_STOP", "itemStatus", "wiki", "cloudlet.program", "phones.NAME.facts", "ssh.host"),
    *("--adapter", "--config", "--no-trunc", "--no-deps", "--validate", "--dont-fork", "--vrrp"),
    *("--log-console", "--use-file", "--no-fail", "--no-reverse", "--ctstate", "--mark", "--syn"),
    *("logins.ghcr.io.password", "previousSecrets.notes.DB_PASSWORD.1", "--continue-on-error"),
    *("previousSecrets.backupPassword.1", "SSL_CERT_FILE", "--absolute-names"),
    *("--filter", "--privileged", "--host", "--hard", "--no-edit", "--network", "STACK_NAME"),
}
# The flags after one of these words are that program's.
OTHER_COMMAND = r"\b(docker|pulumi|pip|caddy|systemctl|nmcli|mount|psql)( [a-z…-]+){0,6} --.*"
SCHEMA = (ROOT / "docs/Pulumi.schema.json").read_text()
CONFIG, DEFINITIONS = json.loads(SCHEMA)["properties"]["config"], json.loads(SCHEMA)["$defs"]
SETTINGS = "|".join(it.removeprefix("cloudlet:") for it in CONFIG["properties"])
COMPOSE = (ROOT / "components/compose/schema/compose-spec.json").read_text()
KEYS = {*re.findall(r'(\w+)": \{', SCHEMA + COMPOSE)}
MAKEFILE = (ROOT / "Makefile").read_text() + (ROOT / "tests/rules.mk").read_text()
GOALS = {*" ".join(re.findall(r"(?m)^([a-z][a-z -]*):", MAKEFILE)).split()}
VARIABLES = {it.name for target in TARGETS.values() for it in target} | {"CMD"}
FLAG = r"(?<![\w-])--[a-z][a-z-]+"


def options(command):
    return {"--help", *(name for it in command.params for name in it.opts + it.secondary_opts)}


@cache
def all_options(command=TOP.command):
    names = command.list_commands(TOP) if isinstance(command, click.Group) else ()
    return options(command).union(*(all_options(command.get_command(TOP, it)) for it in names))


def unknown_to_cloudlet(line):
    command, previous = TOP.command, ""
    for word in line.partition(" -- ")[0].split():
        if command.name == "pulumi" or (word in ("…", "COMMAND") and command is TOP.command):
            return
        is_group = isinstance(command, click.Group)
        if flags := re.findall(FLAG, word):
            yield from {*flags} - options(command)
        elif is_group and re.fullmatch("[a-z][a-z-]+", word) and previous != "--name":
            if word not in command.list_commands(TOP):
                yield word
                return
            command = command.get_command(TOP, word)
        previous = word


def unknown_to_make(line):
    goals = re.match(r"(?:-s )?([a-z -]*)", line)[1].split()
    yield from {*goals} - GOALS
    yield from re.findall(FLAG, line)
    if goals and goals[-1] in TARGETS:
        known = {it.name for it in TARGETS[goals[-1]]} | {"STACK", "DEBUG", "PYTHON"}
        known |= {"CMD"} if goals[-1] in WITH_SHELL_LINE else set()
        yield from {*re.findall(r" (?!CLOUDLET_|PULUMI_)(\w+)=", line)} - known


def unknown_commands(text):
    for quoted, bare in re.findall(
        r"`([^`]+)`|\b[Rr]un:? ((?:make|cloudlet) (?!in )[a-z-]+(?: --[a-z-]+| [A-Z_]+=\S*)*)", text
    ):
        line = re.sub(r"'.*?'|\".*?\"| [|>&].*", "", quoted or bare)
        line = re.sub(r"^([A-Z_]+=\S* )+|^\S*python3? -m ", "", line)
        program, _, rest = line.partition(" ")
        if program == "make":
            yield from unknown_to_make(rest)
        elif program == "cloudlet":
            yield from unknown_to_cloudlet(rest)
        elif program in WORDS:
            # A bare `up` may be Pulumi's.
            yield from {*unknown_to_cloudlet(line)} - FOREIGN


def unknown_flags(text):
    without_commands = re.sub("`([^`]+)`", lambda it: it[0] * it[1].startswith("-"), text)
    yield from {*re.findall(FLAG, re.sub(OTHER_COMMAND, "", without_commands))} - all_options()


def unknown_variables(text):
    named = re.findall(r"\b(?:CLOUDLET|PULUMI)_\w*[A-Z]\b|(?<=[` (])[A-Z][A-Z_]+(?==)", text)
    named += re.findall(r"\b(?:[Ss]et|[Uu]nset|export|variable) `?([A-Z]+_[A-Z_]+)\b", text)
    return {*named} - VARIABLES - printed_texts.used_names()


def has_path(schema, path):
    if not path:
        return True
    if "$ref" in schema:
        return has_path(DEFINITIONS[schema["$ref"].rpartition("/")[2]], path)
    own = schema.get("properties", {})
    inner = [it for key, it in own.items() if path[0] in (key.removeprefix("cloudlet:"), "…")]
    inner += [*schema.get("patternProperties", {}).values(), schema.get("additionalProperties")]
    return any(has_path(it, path[1:]) for it in inner if isinstance(it, dict)) or any(
        has_path(it, path) for it in schema.get("anyOf", ())
    )


def unknown_keys(text):
    step = r"\.(?:[\w…*-]+|<\w+>)"
    paths = re.findall(rf"(?<![\w/])cloudlet:(?!index:)([a-z]\w*(?:{step})*)", text)
    paths += re.findall(rf"(?<![\w./:@-])(?:{SETTINGS})(?:{step})+", text)
    for path in paths:
        is_file = re.search(r"\.(md|sh|py|ya?ml|json)$", path)
        if not is_file and not has_path(CONFIG, path.split(".")):
            yield path
    used = printed_texts.used_names()
    yield from {*re.findall(r"(?<![\w./\\%-])[a-z]{2,}(?:[A-Z][a-z]+)+\b", text)} - KEYS - used
    yield from {
        *re.findall(r"\b(?:[Ww]rite |[Aa]dd `|[Ss]et `)`?(?!cloudlet)([a-z_]{2,}): ", text)
    } - KEYS
    for label in re.findall(r"(?<![\w./-])(?:x-cloudlet-[a-z-]+|cloudlet(?:\.[a-z-]+)+)", text):
        if not {label, f"{label}.", f"{label.rpartition('.')[0]}."} - {"cloudlet.", "."} & used:
            yield label


def unknown_pages(text):
    pattern = r'(?:"([^"]+)" in )?\b(docs/[\w/.-]+\.(?:md|json))(?:#([\w-]+)|, "([^"]+)")?'
    for before, page, anchor, after in re.findall(pattern, text):
        if not (ROOT / page).is_file():
            yield page
        elif part := before or anchor or after:
            titles = re.findall(r"(?m)^#+ (.*)", (ROOT / page).read_text())
            anchors = (re.sub(r"[^\w -]", "", it.lower()).replace(" ", "-") for it in titles)
            if part not in (*titles, *anchors):
                yield part


def unknown_in(file):
    """No name is foreign in one of cloudlet's own command lines."""
    texts = printed_texts.texts(file)
    checks = unknown_flags, unknown_variables, unknown_keys, unknown_pages
    loose = {name for text in texts for check in checks for name in check(text)}
    return (loose - FOREIGN).union(*map(unknown_commands, texts))


def test_all_that_messages_and_the_manual_name_exists():
    files = printed_texts.read_by_users()
    assert {it.suffix for it in files} == {".py", ".sh", ".jinja", ".yml", ".yaml", ".md", ""}
    found = {str(it.relative_to(ROOT)): unknown_in(it) for it in files}
    wrong = [f"{file}: {' '.join(sorted(names))}" for file, names in found.items() if names]
    assert not wrong, "correct these, or add them to FOREIGN:\n" + "\n".join(wrong)


def alert(text):
    return json.dumps(
        {"groups": [{"rules": [{"annotations": {"summary": f"{{{{ $a }}}} {text}"}}]}]}
    )


PLACES = {
    "a.py": lambda it: f"raise Error(f'{{phone}}: {it[:9]}'\n'{it[9:]}')",
    "help.py": lambda it: f"@command(LAB)\ndef run():\n    '{it}'",
    "a.sh": lambda it: 'die "$1: it has failed;" \\\n "so {}"'.format(
        re.sub('([`"])', r"\\\1", it)
    ),
    "rules.yml": alert,
    "a.md": lambda it: it.replace(" ", "\n"),
}


@pytest.mark.parametrize("place", PLACES)
@pytest.mark.parametrize(
    ("sentence", "right", "wrong"),
    [
        ("run `make refresh {}`", "up", "deploy"),
        ("run make {} again", "backup", "back-up"),
        ("run `make restore {}=a`", "VOLUMES", "VOLUME"),
        ("run `cloudlet {} a`", "delete-volume", "remove-volume"),
        ("run `cloudlet secret {} A`", "get", "show"),
        ("run `cloudlet backup {}`", "--keys", "--keep"),
        ("run `cloudlet restore {} a`", "--phone", "--target"),
        ("run `make restore {}=a` or `make up`", "PHONE", "FORCE"),
        ("run make restore {}=a again", "VOLUMES", "VOLUME"),
        ("run cloudlet backup {} again", "--keys", "--keep"),
        ("run `up {} a`", "--prune", "--undo"),
        ("repeat it with {}", "--no-copy", "--nocopy"),
        ("repeat it with {}=1", "NO_COPY", "NOCOPY"),
        ("it needs {}", "CLOUDLET_TAKE_OVER", "CLOUDLET_TAKEOVER"),
        ("first set {}", "DOCKER_HOST", "DOCKER_HOTS"),
        ("remove cloudlet:{}", "backup", "backups"),
        ("check cloudlet:{}.", "wifi.ssid", "wifi.name"),
        ("correct {}", "stacks.a.failover", "stacks.a.standby"),
        ("raise its {}", "failoverSize", "storeSize"),
        ("write {}: true", "stopped", "paused"),
        ("remove {}", "x-cloudlet-role", "x-cloudlet-kind"),
        ("add the label {}", "cloudlet.one-writer", "cloudlet.one-reader"),
        ("see {}", "docs/guides/lab.md", "docs/guides/labs.md"),
        ("see docs/guides/lab.md#{}", "share-the-state", "share-state"),
        ('see "{}" in docs/guides/lab.md', "Share the state", "Sharing"),
    ],
)
def test_a_planted_mistake_is_noticed(tmp_path, place, sentence, right, wrong):
    for prefix, name, expected in (("right", right, set()), ("wrong", wrong, {wrong})):
        (file := tmp_path / f"{prefix}-{place}").write_text(PLACES[place](sentence.format(name)))
        assert unknown_in(file) == expected


def test_a_mistake_in_a_call_that_formats_a_command_is_noticed(tmp_path):
    calls = 'option_hint("nocopy"), simulator_hint(f"boot {phone}"), set_secret("token")'
    (file := tmp_path / "a.py").write_text(calls)
    assert unknown_in(file) == {"NOCOPY", "boot", "token"}
