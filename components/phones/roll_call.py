"""Checks that every phone is reachable and accepts the login, before any phone is changed. As the
first resource of each `up`, it also locks the lab and rejects an outdated Pulumi state."""

import time
from collections.abc import Container, Mapping, Sequence
from functools import partial
from typing import Any, NotRequired, TypedDict

import pulumi
from pulumi.dynamic import CheckResult, CreateResult, DiffResult, Resource, UpdateResult
from pulumi.output import UNKNOWN

from components.dynamic import Provider, echo, lab_lock, memo, recording
from components.dynamic.props import PREVIEW, HostProps
from components.dynamic.revisions import RESTORED, REVISION, Revision, newest
from components.project import ownership
from components.project.hints import hint
from components.project.program_terms import by_form, lab_source
from components.remote import host_cache, pace, swarm_api
from components.remote.logins import connect
from components.remote.parallel import query_all
from components.remote.ssh import AuthenticationError, Host, PhoneError, UnreachableError

from . import claiming
from .docker_config import parse_file
from .login import access, stored_key_file

# The input with the lab's owner record, and the phones that lack this record.
_CLAIM = "claim"
# The first word of the inputs that exist only so that `pulumi up --plan` compares them.
_PLANNED = "planned"


class _Props(TypedDict):
    phones: dict[str, HostProps]
    password: str  # secret, may be empty
    passwords: NotRequired[dict[str, str]]  # secret; by phone, in place of `password`
    keepers: list[str]  # the phones that keep the lab's lock
    revision: dict[str, Any]  # `check` adds it
    claim: NotRequired[dict[str, Any]]  # `check` adds it


class RollCallProvider(Provider):
    """Tests the SSH login of the phones that are new or whose SSH settings have changed."""

    changes_lab = False
    irreplaceable = "records which changes of the lab this state knows"

    def check(self, _olds: dict[str, Any], news: dict[str, Any]) -> CheckResult:
        """Locks the lab against other runs, and adds this run's id to the inputs. The managers
        record the id too, so a Pulumi state that lacks it is outdated. The id is an input because
        Pulumi saves inputs before it starts any dependent resource, without showing a change."""
        inputs = {key: value for key, value in news.items() if key != PREVIEW}
        stored = _olds.get(REVISION)
        _clear_caches_of_refresh()
        if stored not in (None, RESTORED):
            # Each `up` thus outdates the saved plans from before it.
            inputs[f"{_PLANNED} state"] = "".join(Revision.from_inputs(stored).runs[-1:])
        if news[PREVIEW]:
            return CheckResult(inputs | _for_saved_plan(_olds, news), [])
        if stored in (None, RESTORED):
            # A new state accepts all changes of the lab up to now. The state of an older release
            # has seen no recorded change, so its time is 0.
            before = Revision(lineage=lab_lock.new_id(), time=0 if _olds else int(time.time()))
        else:
            before = Revision.from_inputs(stored)
        owner = ownership.own_lab(before.lineage)
        # A new phone does not accept the key yet, and sshd counts failed logins.
        stamps = lab_lock.acquire(_lock_hosts(news, among=_olds["phones"])) if _olds else []
        if stored != RESTORED:
            lab_lock.refuse_old_state(before.unknown(stamps))
        revision = before.after(stamps, lab_lock.new_id())
        lab_lock.begin(revision, stamps)
        known = _olds.get("phones", ())
        replaced = {*_olds.get("keepers", ())} - {*news["keepers"]}
        former = _lock_hosts(_olds, among=replaced) if replaced else ()
        recording.begin(news["keepers"], _lock_hosts(news, among=known), former)
        pace.allow_stalls()
        claim = _claim_known_phones(_olds, news, owner)
        return CheckResult({**inputs, REVISION: revision.to_inputs(), _CLAIM: claim}, [])

    def diff(self, _id: str, _olds: _Props, _news: _Props) -> DiffResult:
        # A phone that left the lab's config file is not checked.
        return DiffResult(changes=bool(_added_or_changed(_olds["phones"], _news["phones"])))

    def create(self, props: _Props) -> CreateResult:
        _check_phones(props["phones"], props, is_first=True)
        stamps = lab_lock.acquire(_lock_hosts(props, among=props["phones"]))
        if last := newest(stamps):
            echo(f"{last.who} changed this lab last, at {last.when}")
            recording.begin(props["keepers"], _lock_hosts(props, among=props["phones"]))
        lab_lock.begin(Revision.from_inputs(props["revision"]), stamps)
        return CreateResult("roll-call", dict(props))

    def update(self, _id: str, _olds: _Props, _news: _Props) -> UpdateResult:
        # An old phone may be off; that must not stop a new one from joining.
        _check_phones(_added_or_changed(_olds["phones"], _news["phones"]), _news)
        return UpdateResult(dict(_news))


def _lock_hosts(props: Mapping[str, Any], *, among: Container[str]) -> list[Host]:
    """Returns the phones named in ``among`` that store the lock file against concurrent runs."""
    return [Host.from_inputs(props["phones"][name]) for name in props["keepers"] if name in among]


class RollCall(Resource, module="cloudlet", name="RollCall"):
    """Checks the login to all phones in parallel, and fails with a line for each unusable phone.

    The first five ``managers`` by name (or ``hosts``, if none are given) store the lock against
    concurrent runs. ``password`` is the default SSH password; ``passwords`` has per-phone ones.
    `pulumi up --plan` stops at this resource if one of the named ``checksums`` has changed.
    """

    def __init__(
        self,
        name: str,
        *,
        hosts: Sequence[Host],
        password: pulumi.Input[str],
        passwords: Mapping[str, pulumi.Input[str]] | None = None,
        managers: Sequence[str] = (),
        checksums: Mapping[str, pulumi.Input[str]] | None = None,
        opts: pulumi.ResourceOptions | None = None,
    ) -> None:
        inputs = {
            "phones": {host.name: stored_key_file.keep(host).to_inputs() for host in hosts},
            "password": password,
            "passwords": pulumi.Output.secret(dict(passwords or {})),
            "keepers": sorted(managers or (host.name for host in hosts))[: lab_lock.MAX_LOCK_HOSTS],
            PREVIEW: pulumi.runtime.is_dry_run(),
            **{
                f"{_PLANNED} {key}": pulumi.Output.secret(checksum)
                for key, checksum in (checksums or {}).items()
            },
        }
        super().__init__(RollCallProvider(), name, inputs, opts)


def _for_saved_plan(olds: Mapping[str, Any], news: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the inputs in which a preview differs from `up`."""
    # A saved plan allows any value for an unknown input.
    inputs: dict[str, Any] = {REVISION: UNKNOWN, _CLAIM: UNKNOWN}
    if "keepers" in olds and _keepers(olds) != _keepers(news):
        # Only `up` learns how the other resources reach these managers, so it would stop halfway.
        inputs[f"{_PLANNED} managers"] = "they change, which needs an `up` without --plan"
    return inputs


def _keepers(props: Mapping[str, Any]) -> list[Mapping[str, Any] | None]:
    return [_without_host_key(props["phones"].get(name)) for name in props["keepers"]]


def _claim_known_phones(
    olds: Mapping[str, Any], news: Mapping[str, Any], owner: ownership.Owner
) -> dict[str, Any]:
    """Renews the phones' owner record after an upgrade, a restore or `pulumi stack rename`, and
    returns the input ``claim``. A phone that is new or has moved gets it from ``Contact``."""
    known = news["phones"].keys() - _added_or_changed(olds.get("phones", {}), news["phones"])
    before = olds.get(_CLAIM, {})
    if before.get("owner") == owner.line() and not ownership.is_taking_over():
        known &= {*before["missing"]}
    hosts = [Host.from_inputs(news["phones"][name]) for name in sorted(known)]
    return {"owner": owner.line(), "missing": claiming.claim_reachable(hosts, owner)}


def _clear_caches_of_refresh() -> None:
    """Discards results cached in the refresh phase of `up --refresh`; repairs may outdate them."""
    host_cache.clear()
    swarm_api.clear_manager_cache()
    memo.clear()


def _added_or_changed(olds: Mapping[str, Any], news: Mapping[str, Any]) -> dict[str, Any]:
    return {
        name: phone
        for name, phone in news.items()
        if _without_host_key(phone) != _without_host_key(olds.get(name))
    }


def _without_host_key(phone: Mapping[str, Any] | None) -> Mapping[str, Any] | None:
    return phone and {**phone, "host_key": None}


def _check_phones(
    phones: Mapping[str, HostProps], props: _Props, *, is_first: bool = False
) -> None:
    hosts = {name: Host.from_inputs(phone) for name, phone in phones.items()}
    answers = query_all(partial(_check_phone, props), hosts).values()
    problems = [problem for problem in answers if problem]
    # Advice that applies to several phones stands once, after the last of them.
    repeated = [line for problem in problems for line in str(problem).splitlines()]
    lines = [*reversed(dict.fromkeys(reversed(repeated)))]
    # `adopt` writes the host key into the lab's config file.
    if new := [
        host.name
        for host, problem in zip(hosts.values(), answers, strict=True)
        if not host.host_key and isinstance(problem, UnreachableError | AuthenticationError)
    ]:
        adopt = by_form(
            lab=f"run `{hint('adopt', phone=new[0])}`", program="connect it to the wifi"
        )
        lines.append(f"If {new[0]} is new, first {adopt}")
    unreachable = any(isinstance(problem, UnreachableError) for problem in problems)
    if is_first and unreachable and len(problems) < len(hosts):
        lines.append(if_a_phone_is_off())
    if lines:
        raise PhoneError("\n".join(lines))


def _check_phone(props: _Props, host: Host) -> None:
    password = props.get("passwords", {}).get(host.name, props["password"])
    with connect(host, password or None) as session:
        access.check(session, password)
        parse_file(session, session.run("cat /etc/docker/daemon.json 2>/dev/null").stdout)


def if_a_phone_is_off() -> str:
    """Returns the advice for a takeover during which a phone does not answer."""
    return (
        f"To take over a running lab while a phone is off, take this phone out of {lab_source()} "
        "until it is back. The phone keeps its volumes, and stays in the swarm or joins the new "
        "one"
    )
