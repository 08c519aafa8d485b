"""Asks a few questions, then writes a new lab's config file and secrets."""

import contextlib
import json
import os
import re
import secrets
import string
import sys
from collections.abc import Callable, Mapping
from dataclasses import replace
from datetime import UTC, datetime
from functools import partial
from ipaddress import IPv4Address, IPv4Network
from pathlib import Path
from typing import Any

import yaml

from cloudlet.operations import passphrase, prompts
from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import NAMESPACE
from cloudlet.operations.phones import stock_image
from cloudlet.operations.pulumi_cli import ROOT, PulumiStack
from cloudlet.program import key_in_git
from cloudlet.pulumi_run.environment import PASSPHRASES
from components import config
from components.base import user_files
from components.compose.translation.disk import GitError
from components.config.addresses import DEFAULT_PREFIX
from components.config.fields import from_root
from components.config.names import LOCAL
from components.names import certificates
from components.phones import stock_pin
from components.project import public_passphrase
from components.project.hints import hint, option_hint
from components.storage.folders import secret_rules

from . import alerts_offer, lab_file, use, wifi_password
from .lab_file import NO_SHOP, QUESTIONS, Answers

PHONE_PASSWORD = "CLOUDLET_PHONE_PASSWORD"
WIFI_PASSWORD = "CLOUDLET_WIFI_PASSWORD"
# The stacks of a new lab need these passwords, which cloudlet generates.
FOR_PORTAINER = ("PORTAINER_ADMIN_PASSWORD", "PORTAINER_AGENT_SECRET")
GENERATED_SECRETS = (*FOR_PORTAINER, "POSTGRES_PASSWORD", "RABBITMQ_PASSWORD")
_LETTERS = string.ascii_letters + string.digits
_LENGTH = 24
# The setup that the tutorial's test runs. One phone needs no routing mesh.
BEST_TRIED = Answers(
    phones=1, user=stock_image.USER, shop=NO_SHOP, has_portainer=False, routing="host"
)
_OFFER = (
    "Begin with the best-tried lab: one phone with a downloaded image, and no application yet? "
    "You can add more later."
)


def new_lab(stack: PulumiStack, given: Mapping[str, str], echo: Callable[[str], None]) -> None:
    """Writes a new lab's config file and creates its Pulumi stack. Contacts no phone.

    ``given`` has answers from the command line, by the fields of :class:`Answers`. The user is
    asked for the missing answers; without a terminal, the defaults apply. The phone password, wifi
    password and Pulumi passphrase come from the environment or a terminal, never from a command
    line. After an error, neither the file nor the Pulumi stack remains.

    Raises:
        OperationError: the name is taken or invalid, or an answer is invalid.
    """
    if stack.file.exists():
        raise OperationError(f"{stack.file.name} exists already; choose a different name")
    size = stack.size()
    if size:
        raise OperationError(
            f"Pulumi's state still has {size} resources of a lab {stack.name}, but "
            f"{stack.file.name} is missing; restore the file and run "
            f"`{hint('down', stack=stack.name)}`, or choose a different name"
        )
    answers = _answers(given)
    _check_room(answers)
    answers = replace(answers, has_maintained_tags=answers.shop == "cloudlet" and _shop_has_tags())
    text = lab_file.text(answers, stack.name)
    alerts_to = answers.alerts and alerts_offer.destination(answers.alerts)
    if answers.user == stock_image.USER and not os.environ.get(PHONE_PASSWORD):
        echo(
            f"A downloaded image has the public password {stock_pin.PUBLIC}. For such a "
            "phone, invent a better one now; `adopt` sets it."
        )
    known = _secrets(answers) | ({f"secrets.{alerts_offer.SECRET}": alerts_to} if alerts_to else {})
    if answers.has_portainer:
        # Its hostname needs this, and plain `pulumi up` cannot write the lab's file.
        known["authority"] = certificates.new_authority(stack.name, LOCAL, datetime.now(UTC))
    _check(text, known)
    invents_passphrase = _ask_for_passphrase()
    _write(stack, text, known, has_stack=size is not None)
    one = answers.phones == 1
    managers = "1 manager" if answers.managers == 1 else f"{answers.managers} managers"
    phones = "1 phone" if one else f"{answers.phones} phones with {managers}, the first"
    echo(f"wrote {stack.file.name}: {phones} at {answers.address}")
    shop = "" if answers.shop == NO_SHOP else ", the database and the message broker"
    if answers.has_portainer:
        echo(f"It also has new random passwords for Portainer{shop}.")
    if answers.has_copies:
        echo(
            f"The phones will back up each other's volumes. Keep {stack.file.name} in a second "
            "place, because it has the password of these backups."
        )
    if answers.floating_address:
        echo(
            f"If no machine has {answers.floating_address}, remove the # before floatingAddress in "
            f"{stack.file.name}. Then browsers still reach the lab when phone-1 dies."
        )
    _keep_out_of_git(from_root(ROOT, answers.key_file), echo)
    if not Path(answers.key_file).expanduser().exists():
        echo(
            f"You have no {answers.key_file} yet. To make one, run ssh-keygen -t ed25519 -f "
            f"{answers.key_file}"
        )
    if invents_passphrase:
        passphrase.offer_new(stack, os.environ[PASSPHRASES[0]])
    lab = "" if _offer_selection(stack.name, echo) else stack.name
    if alerts_to:
        echo(alerts_offer.next_steps(answers.alerts, alerts_to, lab))
    adopt = f"`{hint('adopt', phone='phone-1', stack=lab)}`"
    if not one:
        adopt = f"`{hint('adopt', all=True, stack=lab)}` (Linux only), or one at a time {adopt}"
    echo(
        f"Keep the passphrase in a safe place. Now connect the {'phone' if one else 'phones'} by "
        f"cable and run {adopt}. At the end, run `{hint('up', stack=lab)}`"
    )


def _write(stack: PulumiStack, text: str, known: Mapping[str, str], *, has_stack: bool) -> None:
    with stack.changing() as draft:
        if draft.exists():
            raise OperationError(f"{stack.file.name} exists already; choose a different name")
        draft.write_text(text, encoding="utf-8")
        try:
            if has_stack:
                # The state may be from a deleted lab, or from a killed command.
                stack.remove()
            stack.make()
            for path, value in known.items():
                stack.set_secret(NAMESPACE + path, value)
        except BaseException:
            # If there is no stack, or after a second Ctrl-C, the next run finds what is left.
            with contextlib.suppress(OperationError):
                stack.remove()
            raise


def _keep_out_of_git(key: Path, echo: Callable[[str], None]) -> None:
    """Makes git ignore an SSH key in the project folder, which need not exist yet."""
    inner, root = key_in_git.path_in_project(key, ROOT), ROOT.resolve()
    if inner is None:
        return
    try:
        if secret_rules.ignore(root / inner, root):
            echo(f"git now ignores {inner}, because this key controls all phones")
    except (OSError, GitError) as error:
        reason = error.strerror if isinstance(error, OSError) else error
        echo(f"warning: cannot keep the key {inner} out of git ({reason}); list it in .gitignore")
    for warning in key_in_git.warnings(key, ROOT):
        echo(f"warning: {warning}")


def _ask_for_passphrase() -> bool:
    """Asks for a passphrase, unless the environment has a private one. Returns whether it asked."""
    is_public = public_passphrase.is_in(os.environ)
    if not is_public and any(os.environ.get(name) for name in PASSPHRASES):
        return False
    what = "a passphrase for the lab's secrets"
    if not sys.stdin.isatty():
        other = ", other than the simulated lab's public one" if is_public else ""
        raise OperationError(
            f"cloudlet needs {what}{other}: set {PASSPHRASES[0]}, or run this on a terminal"
        )
    passphrase.ask_new(what)
    return True


def _offer_selection(name: str, echo: Callable[[str], None]) -> bool:
    """Offers to select the new lab. Returns whether later commands use it by default."""
    if not prompts.agrees(f"Use the lab {name} for all commands in this folder?"):
        return False
    echo(f"{use.select(name)} `{hint('use', name='<lab>')}` selects a different one.")
    if warning := use.override_warning():
        echo(warning)
    return not warning


def _answers(given: Mapping[str, str]) -> Answers:
    answers = Answers(shop=NO_SHOP) if sys.stdin.isatty() else Answers()
    settled = ()
    if not given.keys() & {"phones", "shop"} and prompts.agrees(_OFFER):
        answers, settled = BEST_TRIED, ("phones", "forget", "shop")
    elif given.keys() >= QUESTIONS.keys() - {"alerts"}:
        # A script that answers all other questions may run on a terminal, too.
        settled = ("alerts",)
    for field, (question, _) in QUESTIONS.items():
        alone = field == "address" and answers.phones == 1
        asked = "Address of the phone?" if alone else question
        default = getattr(answers, field)
        shown = ", ".join(default) if field == "forget" else str(default)
        if field in given:
            answers = _with(answers, field, given[field])
        elif field not in settled:
            answers = prompts.ask_until_valid(
                partial(prompts.ask, asked, shown),
                partial(_with, answers, field),
            )
    return answers


def _with(answers: Answers, field: str, answer: str) -> Answers:
    answer = "" if answer.strip().lower() == "none" and field != "shop" else answer.strip()
    result = replace(answers, **{field: _value(field, answer)})
    lab_file.addresses(result)
    return result


def _value(field: str, answer: str) -> Any:
    match field:
        case "phones":
            if not re.fullmatch(r"[0-9]{1,3}", answer):
                raise OperationError(f"{answer!r} is not a number of phones; write one like 4")
            return int(answer)
        case "gateway" if answer:
            try:
                return str(IPv4Address(answer))
            except ValueError:
                raise OperationError(
                    f"{answer!r} is not the router's address; write one like 192.168.8.1, or none"
                ) from None
        case "forget":
            return tuple(name.strip() for name in answer.split(",") if name.strip())
        case "shop" if answer not in (*lab_file.SHOPS, NO_SHOP):
            raise OperationError(f"{answer!r} is not a shop; write {QUESTIONS['shop'][1]}")
        case "alerts" if answer and answer not in lab_file.ALERTS:
            # The answer may be an address with a password.
            raise OperationError(f"for the alerts, write {QUESTIONS['alerts'][1]}")
        case _:
            return answer


def _check_room(answers: Answers) -> None:
    """Raises OperationError unless the phones' addresses are free in the router's network."""
    # With DHCP, the size of the network is unknown.
    if not answers.gateway:
        return
    router, count = IPv4Address(answers.gateway), answers.phones
    hosts = list(IPv4Network((router, DEFAULT_PREFIX), strict=False).hosts())
    # How many consecutive addresses are free from each one on.
    room = {host: int(router if host <= router else hosts[-1] + 1) - int(host) for host in hosts}
    if room.get(IPv4Address(answers.address), 0) >= count:
        return
    usual = hosts[IPv4Address(Answers().address).packed[-1] - 1]
    if first := next((host for host in (usual, *hosts) if room[host] >= count), None):
        advice = f"{option_hint('address', str(first))}, or correct the router's address"
    else:
        first = max(hosts, key=lambda host: room[host])
        most = option_hint("phones", str(room[first]))
        advice = f"{most} or fewer, and {option_hint('address', str(first))}"
    problem = "the phone does not fit at" if count == 1 else f"{count} phones do not fit from"
    raise OperationError(
        f"{problem} {option_hint('address', answers.address)}: the network has the addresses "
        f"{hosts[0]} to {hosts[-1]}, and the router has {router}; write {advice}"
    )


def _secrets(answers: Answers) -> dict[str, str]:
    paths = [
        f"secrets.{name}"
        for name in (FOR_PORTAINER if answers.shop == NO_SHOP else GENERATED_SECRETS)
    ]
    if answers.has_copies:
        paths.append("backupPassword")
    generated = {path: "".join(secrets.choice(_LETTERS) for _ in range(_LENGTH)) for path in paths}
    return {
        "password": prompts.secret(
            PHONE_PASSWORD, f"the password of the user {answers.user} on the phones"
        ),
        "wifiPassword": _wifi_password(answers.ssid),
        **generated,
    }


def _wifi_password(ssid: str) -> str:
    ask = partial(prompts.secret, WIFI_PASSWORD, f"the password of the wifi {ssid}")
    # The variable would give the same answer again.
    if os.environ.get(WIFI_PASSWORD):
        return ask()
    return prompts.ask_until_valid(ask, wifi_password.checked)


def _shop_has_tags() -> bool:
    """Returns whether the project's copy of cloudlet's shop takes its versions from variables. An
    older copy would create a database that the variables' version cannot read later."""
    with contextlib.suppress(OSError):
        return "POSTGRES_TAG" in user_files.read_text(ROOT / lab_file.SHOPS["cloudlet"])
    return False


def _check(text: str, known: Mapping[str, str]) -> None:
    written: dict[str, Any] = {
        key.removeprefix(NAMESPACE): value for key, value in yaml.safe_load(text)["config"].items()
    }
    for path, value in known.items():
        key, _, name = path.partition(".")
        if name:
            written.setdefault(key, {})[name] = value
        else:
            written[key] = value
    values = {
        key: value if isinstance(value, str) else json.dumps(value)
        for key, value in written.items()
    }
    config.load(values, root=ROOT)
