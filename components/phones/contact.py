"""First contact with a phone: installs the SSH key and passwordless root, records the host key.

This is a dynamic resource, because a ``remote.Command`` does not output the host key. Its deletion
restores the phone's original settings, and must not fail or hang if the phone is dead.
"""

import base64
import os
import time
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path
from typing import NotRequired, TypedDict, cast

import pulumi
from pulumi.dynamic import CreateResult, DiffResult, Resource, UpdateResult
lazy import paramiko

from components.base.hook_threads import in_thread
from components.dynamic import (
    Provider,
    echo,
    echo_once,
    lab_lock,
    plan_words,
    program_state,
    public_secrets,
    reporting_phone_errors,
)
from components.dynamic.props import HostProps
from components.project import ownership, public_passphrase, run_options, stack_settings
from components.project.folder import lab_folder
from components.project.hints import DEFAULT_STACK, hint
from components.project.own_program import is_own_program
from components.project.program_terms import lab_source
from components.remote import shell
from components.remote.logins import connect
from components.remote.scripts import run_script
from components.remote.ssh import Host, OtherLabError, PhoneError
from components.state import identities
from components.state.phones import DeployedPhone, endpoint
from components.state.records import Records, Saved
from components.state.swarms import lineages

from . import claiming, stock_pin
from . import cleanup as cleanup_setting
from .admission import Admission, AdmissionProps, apply, apply_passwords, public_key
from .login import access

FOUND = ("docker_enabled", "docker_running", "in_docker_group")
# The rules that restore.sh leaves on a phone, by the names under which it prints their files.
_KEPT_RULES = {
    "root_rule": "the rule for root",
    "password_rule": "the rule against passwords over the wifi",
}


class _Inputs(TypedDict):
    phone: HostProps
    password: str  # secret, may be empty
    cleanup: list[str]
    admission: NotRequired[AdmissionProps]  # the phone's condition applies later changes


class Contacted(TypedDict):
    """The result of the first login: the phone's host key, and its Docker setup before cloudlet."""

    host_key: str
    found: dict[str, str]


class _Outputs(_Inputs, Contacted):
    lineage: NotRequired[str]  # in the owner record that this resource wrote


class ContactProvider(Provider):
    """Sets up SSH access to a phone on create, and restores its original settings on delete."""

    updates = ("phone", "cleanup")
    identified_by = "phone"

    def predecessors(self, olds: object, news: _Inputs, state: Callable[[], Saved], /) -> Records:
        # A new name needs no alias, because a lab's config file cannot have one.
        place = news["phone"]["name"], endpoint(news["phone"])
        phones = DeployedPhone.all(() if olds else state())
        return [phone for phone in phones if (phone.name, phone.endpoint) == place]

    def hand_over(self, successor: _Outputs, /) -> None:
        # After a failed rename that was reverted, the phone still has this resource's name.
        with reporting_phone_errors():
            host = Host.from_inputs(successor["phone"]).with_host_key(successor["host_key"])
            first_contact(host, successor["password"])

    def diff(self, _id: str, _olds: _Outputs, _news: _Inputs) -> DiffResult:
        if _news["phone"]["host_key"] in ("", _olds["host_key"]):
            # Adding the recorded host key to the lab's config file, or removing it, is no change.
            phone: HostProps = {**_news["phone"], "host_key": _olds["phone"]["host_key"]}
            _news = {**_news, "phone": phone}
        return super().diff(_id, _olds, _news)

    def reasons(self, olds: _Outputs, news: _Inputs) -> Iterable[str]:
        yield from super().reasons(olds, news)
        for words in plan_words.difference("cleanup", olds["cleanup"], news["cleanup"]):
            yield f"{olds['phone']['name']}: {words}"

    def create(self, props: _Inputs) -> CreateResult:
        host = Host.from_inputs(props["phone"])
        contacted = first_contact(host, props["password"])
        if not host.host_key:
            # In the form of `ssh-keygen -l` on the phone, so that the user can compare.
            blob = base64.b64decode(contacted["host_key"].split()[1])
            echo(f"{host.name}: host key recorded, {paramiko.Ed25519Key(data=blob).fingerprint}")
        known = host.with_host_key(contacted["host_key"])
        claimed = _claim(known)
        # Applied now, while no other step runs, because sshd briefly refuses connections. Also
        # without the input, because `adopt` or an earlier lab may have left a rule.
        apply(known, Admission.from_inputs(props))
        replace_public_pin(known, props["password"])
        return CreateResult(host.name, {**props, **contacted, **claimed})

    def update(self, _id: str, _olds: _Outputs, _news: _Inputs) -> UpdateResult:
        host = Host.from_inputs(_news["phone"])
        # A recorded host key is as good as a configured one.
        known = host if host.host_key else host.with_host_key(_olds["host_key"])
        # Only the first contact knows the phone's settings before cloudlet.
        contacted = {**first_contact(known, _news["password"]), "found": _olds["found"]}
        return UpdateResult({**_news, **contacted, **_claim(known)})

    def delete(self, _id: str, _props: _Outputs) -> None:
        host = Host.from_inputs(_props["phone"]).with_host_key(_props["host_key"])
        originals = [_props["found"][key] for key in FOUND]
        cleanup = cleanup_setting.in_force(_props["cleanup"], ownership.lab_name(), host.name)
        try:
            with connect(host) as session:
                _close_passwords(host)
                printed = run_script(
                    session, "restore.sh", host.name, host.user, *originals, *cleanup
                )
            if kept := [word for word in _props["cleanup"] if word not in cleanup]:
                echo_once(cleanup_setting.describe_kept(kept, ownership.lab_name()))
            _print_leftovers(host, printed)
        except OtherLabError as error:
            echo(f"{host.name} now belongs to the lab {error.owner}, so it stays as it is")
        except PhoneError as error:
            # A dead phone must not stop a destroy, so this only prints what remains on it.
            echo_once(str(error))
            if _is_deleted_with_lab(host):
                return
            echo(
                f"{host.name} still has its place in the swarm and cloudlet's settings of Docker. "
                f"When the phone answers again, add it to {lab_source()} and run `{hint('up')}`; "
                "or, to remove it permanently, run `docker swarm leave --force` on the phone and "
                "disable Docker at boot"
            )


class Contact(Resource, module="cloudlet", name="Contact"):
    """A phone's first SSH login. Outputs its ``host_key`` and original settings (``found``).

    A destroy restores those settings. It also removes unused images if ``cleanup`` contains
    ``images``, and the stacks' volumes if it contains ``volumes`` (:mod:`.cleanup`).
    """

    host_key: pulumi.Output[str]
    found: pulumi.Output[dict[str, str]]

    def __init__(
        self,
        name: str,
        *,
        host: Host,
        password: pulumi.Input[str],
        cleanup: Sequence[str] = (),
        admission: Admission | None = None,
        opts: pulumi.ResourceOptions | None = None,
    ) -> None:
        # The program's hooks and data checks log in to phones, too.
        read_state = program_state.reader()
        ownership.work_for(pulumi.get_project(), pulumi.get_stack(), lambda: lineages(read_state()))
        public_secrets.warn()
        inputs = {
            "phone": host.to_inputs(),
            "password": password,
            "cleanup": list(cleanup),
            **(admission.to_inputs() if admission else {}),
            "host_key": None,
            "found": None,
        }
        super().__init__(ContactProvider(), name, inputs, opts)
        self._phone = host
        self.known_key = cast("pulumi.Output[str]", pulumi.Output.from_input(self._known_key()))

    async def saved(self) -> DeployedPhone | None:
        """Returns this resource's entry in the state, which may be from before a rename."""
        id_ = await self.id.future()
        phone = await pulumi.Output.from_input(self._phone.to_inputs()).future()
        if not id_ or not phone:
            return None
        phone["host_key"] = await self.host_key.future() or phone["host_key"]
        return identities.contact(await in_thread(program_state.reader()), id_, phone)

    async def _known_key(self) -> pulumi.Output[str]:
        """Returns ``host_key``, even in the preview of a rename, which Pulumi hides it from."""
        if pulumi.runtime.is_dry_run() and not await self.host_key.is_known():
            saved = await self.saved()
            if saved and saved.name != self._phone.name:
                return self.id.apply(lambda _: saved.host_key)
        return self.host_key


def _claim(host: Host) -> dict[str, str]:
    # Only a RollCall gives the run a lineage, and `--target` or a user's program may leave it out.
    owner = ownership.own_lab(lab_lock.lineage() or lab_lock.new_id())
    claiming.claim(host, owner)
    return {"lineage": owner.lineage}


def _is_deleted_with_lab(host: Host) -> bool:
    """Returns whether the phone is simulated, and `down` deletes it after ``pulumi destroy``."""
    is_simulated = Path(host.key_file).parent.match(f".cloudlet/labs/{DEFAULT_STACK}")
    return is_simulated and run_options.current().command == "destroy"


def _close_passwords(host: Host) -> None:
    """Sets the rule for passwords on a phone that leaves the lab, in case no `up` has set it.

    A destroy does not run the program, so only a lab's file can tell that the user wants the rule.
    """
    if is_own_program() or _is_deleted_with_lab(host):
        return
    file = stack_settings.file_of(lab_folder(), ownership.lab_name())
    match stack_settings.setting(file, "ssh"):
        case {"allowPasswords": "anywhere"}:
            pass
        case {}:
            try:
                apply_passwords(host, cable_only=True)
            except PhoneError as error:
                echo(f"warning: {host.name} may still take its password over the wifi. {error}")
        case _:
            pass


def _print_leftovers(host: Host, printed: str) -> None:
    if _is_deleted_with_lab(host):
        return
    for line in printed.splitlines():
        if line.partition("=")[0] not in _KEPT_RULES:
            echo(f"{host.name}: {line}")
    files = shell.parse_facts(printed)
    if rules := [f"{words} ({files[key]})" for key, words in _KEPT_RULES.items() if key in files]:
        echo_once(
            f"The phones keep your key (~/.ssh/authorized_keys) and {' and '.join(rules)}, so the "
            f"next `{hint('up')}` needs no password. Before you give a phone away, remove the "
            "rules in one `sudo` command, then your key, and reboot"
        )


def replace_public_pin(host: Host, password: str) -> None:
    """Replaces the image's public PIN if the phone has it: by the configured ``password`` if that
    is private, or else by a generated one. Raises PhoneError."""
    if not stock_pin.is_set(host):
        return
    chosen = stock_pin.choose(password, is_public=public_passphrase.is_in(os.environ))
    stock_pin.replace(host, chosen)
    advice = f". If you lose your SSH key, you need it, so {stock_pin.how_to_store(host.name)}"
    echo(stock_pin.describe(host, chosen) + ("" if chosen else advice))


def first_contact(host: Host, password: str) -> Contacted:
    """Installs the SSH key on a phone, gives the user passwordless root, and sets the clock.

    Idempotent. Raises PhoneError if the phone cannot be prepared.
    """
    with connect(host, password or None) as session:
        access.install_root_rule(session, password)
        printed = run_script(
            session,
            "contact.sh",
            *(host.name, host.user, str(int(time.time()))),
            settings={"PUBLIC_KEY": f"{public_key(host.key_file)} cloudlet"},
        )
        facts = shell.parse_facts(printed)
        originals = {key: facts[key] for key in FOUND}
        originals["daemon_json"] = base64.b64decode(facts["daemon_json"]).decode(errors="replace")
        return {"host_key": session.host_key, "found": originals}
