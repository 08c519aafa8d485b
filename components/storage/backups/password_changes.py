"""Carries the scheduled backups over a change of their password.

A repository keeps its password until a phone reaches it. So this resource records every password
that the lab has had, gives the earlier ones to all phones, and changes the password wherever it
can. The lab's config file, Pulumi's state and the phones each have the earlier passwords, and any
one of them is enough.

A repository of an older release has the password itself, and gets its volume's key in the same way.
Until then the phones need the present password, which this resource then deletes from them.
"""

from collections.abc import Iterable, Mapping, Sequence
from functools import partial
from typing import NotRequired, TypedDict

import pulumi
from pulumi.dynamic import CreateResult, DiffResult, ReadResult, Resource, UpdateResult

from components.dynamic import Provider, echo_once, repair_hint, targeting
from components.dynamic.props import DRIFT, UNSETTLED, HostProps
from components.phones import installed
from components.project.hints import hint
from components.project.program_terms import lab_source
from components.remote.errors import NoAnswerError
from components.remote.parallel import map_all, query_all, query_reachable
from components.remote.ssh import Host, PhoneError, UnreachableError
from components.state.records import Saved
from components.state.storage import DeployedPasswords, DeployedVolumes
from components.storage.volumes.on_phones import FILES_SECONDS

from . import backup_keys, old_passwords
from .backup_destinations import PASSWORDS_SCRIPT, are_external
from .old_passwords import Leftover


class _Props(TypedDict):
    phones: dict[str, HostProps]
    places: list[str]
    password: str
    # As an output, it also has those from the state and the phones.
    previous_passwords: list[str]
    is_generated: NotRequired[bool]
    has_keys: NotRequired[bool]
    outside: NotRequired[list[str]]
    # Only outputs: the places that are done, and the repositories that are not.
    renewed: NotRequired[list[str]]
    left: NotRequired[list[Leftover]]
    foreign: NotRequired[list[Leftover]]
    # Only an output: the lab's repositories, which a phone's successor would not know.
    repositories: NotRequired[list[str]]
    unsettled: NotRequired[bool]
    drift: NotRequired[str]


class BackupPasswordsProvider(Provider):
    """Changes the repositories' password. An unreachable phone or place fails no run; it is
    recorded, and the next `up` tries it again."""

    updates = (
        "phones",
        "places",
        "password",
        "is_generated",
        "has_keys",
        "outside",
        *installed.INCOMPLETE,
    )

    def diff(self, _id: str, _olds: _Props, _news: _Props) -> DiffResult:
        result = super().diff(_id, _olds, _news)
        added = {*old_passwords.of(_news)} - {*old_passwords.of(_olds)}
        return DiffResult(changes=True) if added else result

    def reasons(self, olds: _Props, news: _Props) -> Iterable[str]:
        if olds["password"] != news["password"]:
            yield "backupPassword: the existing backups get the new password"
        if drift := olds.get(DRIFT):
            yield f"{drift}; {repair_hint()}"

    def create(self, props: _Props) -> CreateResult:
        return CreateResult("backup-passwords", dict(_apply(props, props)))

    def update(self, _id: str, _olds: _Props, _news: _Props) -> UpdateResult:
        return UpdateResult(dict(_apply(_olds, _news)))

    def read(self, id_: str, props: _Props) -> ReadResult:
        outputs = {key: value for key, value in props.items() if key not in (DRIFT, "foreign")}
        if not (previous := {*props["previous_passwords"]}):
            return ReadResult(id_, outputs)
        answers = query_reachable(_read_known, _hosts(props))
        if lacking := [name for name, known in answers.items() if previous - {*known.passwords}]:
            outputs[DRIFT] = f"{', '.join(lacking)}: an earlier backupPassword is missing"
        return ReadResult(id_, outputs)

    def delete(self, _id: str, _props: _Props) -> None:
        """Leaves a generated password beside the backups, which outlive the state. Nobody else
        knows it. The next `up` replaces it, so a phone that is given away cannot reach that lab.

        Raises:
            PhoneError: a phone has failed to write it. Its own copy would be deleted next.
        """
        if not _props.get("is_generated"):
            return
        earlier = _props["previous_passwords"] if _props.get(UNSETTLED) else []
        lines = old_passwords.encode([_props["password"], *earlier])
        answers = query_all(lambda host: _run(host, "leave", OLD_PASSWORDS=lines), _hosts(_props))
        # The other errors are those of a phone that cannot be entered, and so loses nothing.
        errors = (PhoneError, NoAnswerError)
        if failed := [str(answer) for answer in answers.values() if type(answer) in errors]:
            outcome = "The scheduled backups stay on, or their password would be lost"
            raise PhoneError("\n".join([*failed, outcome]))


class BackupPasswords(Resource, module="cloudlet", name="BackupPasswords"):
    """The present and the earlier passwords of a lab's scheduled backups. ``places`` are as in
    ``CopiesArgs``. It must follow all ``Copies``, because the phones' SSH keys change, too.
    ``outside`` has the repositories that a place outside the lab may have from an earlier lab."""

    def __init__(
        self,
        name: str,
        *,
        phones: Mapping[str, pulumi.Input[Mapping[str, object]]],
        places: pulumi.Input[Sequence[str]],
        password: pulumi.Input[str],
        previous_passwords: Sequence[str],
        is_generated: bool = False,
        outside: pulumi.Input[Sequence[str]] = (),
        opts: pulumi.ResourceOptions | None = None,
    ) -> None:
        inputs = {
            "phones": dict(phones),
            "places": places,
            "password": pulumi.Output.secret(password),
            "previous_passwords": pulumi.Output.secret([*previous_passwords]),
            "has_keys": True,
            "outside": outside,
            **({"is_generated": True} if is_generated else {}),
        }
        secrets = pulumi.ResourceOptions(additional_secret_outputs=["previous_passwords"])
        super().__init__(BackupPasswordsProvider(), name, inputs, secrets.merge(opts))


def _hosts(props: _Props) -> dict[str, Host]:
    return {name: Host.from_inputs(host) for name, host in sorted(props["phones"].items())}


def _run(host: Host, *arguments: str, **settings: str) -> str:
    props: installed.InstalledProps = {"phone": host.to_inputs()}  # pyright: ignore[reportAssignmentType]
    return installed.run(
        props, PASSWORDS_SCRIPT, *arguments, settings=settings, seconds=FILES_SECONDS
    )


def _read_known(host: Host) -> old_passwords.Known:
    return old_passwords.parse_known(_run(host, "known"))


def _apply(olds: _Props, news: _Props) -> _Props:
    hosts = _hosts(news)
    answers = query_reachable(_read_known, hosts)
    phone_passwords = [password for known in answers.values() for password in known.passwords]
    previous = old_passwords.earlier(
        news["password"], [*old_passwords.of(olds), *old_passwords.of(news), *phone_passwords]
    )
    names = {
        *olds.get("repositories", ()),
        *(name for known in answers.values() for name in known.names),
    }
    outputs: _Props = {**news, "previous_passwords": previous, "repositories": sorted(names)}
    ready = {name: hosts[name] for name in answers}
    is_private = not news.get("is_generated")
    present = news["password"].rstrip("\n")
    knowing = [name for name, known in answers.items() if present in known.passwords]
    # A phone that is off during an upgrade could not open its backups after they have got keys.
    must_wait = is_private and knowing and len(ready) < len(hosts) and _only_lacks_keys(olds, news)
    if (previous or is_private) and not must_wait:
        ready = _give_earlier(ready, present, previous)
        names.update(_recorded_repositories(targeting.state()), news.get("outside", ()))
        outputs = _renew(olds, outputs, ready, names)
    if outputs.get("left") and {*previous} - {*old_passwords.of(news)}:
        echo_once(
            "Only Pulumi's state and the phones have an earlier backupPassword; "
            f"`{hint('up')}` also writes it into {lab_source()}"
        )
    # A phone that is off may lack an earlier password, or be the only one that has it.
    missed = {*hosts} - {*ready}
    if "renewed" in outputs:
        missed |= {place.split()[0] for place in news["places"] if place not in outputs["renewed"]}
    if is_private and knowing:
        missed = _forget(present, {name: hosts[name] for name in knowing}, missed)
    if missed:
        outputs[UNSETTLED] = True
    return outputs


def _only_lacks_keys(olds: _Props, news: _Props) -> bool:
    """Returns whether the password stays, and no `up` has given the repositories their keys."""
    return olds["password"] == news["password"] and not (olds.get("has_keys") and "renewed" in olds)


def _give_earlier(
    hosts: Mapping[str, Host], present: str, previous: Sequence[str]
) -> dict[str, Host]:
    """Returns the phones that have stored the ``previous`` passwords."""
    settings = backup_keys.lent([present]) | {
        "OLD_PASSWORDS": old_passwords.encode(previous),
        "OLD_SEEDS": backup_keys.seeds(previous),
    }
    kept = query_reachable(lambda host: _run(host, "keep", **settings), hosts)
    return {name: hosts[name] for name in kept}


def _forget(present: str, hosts: Mapping[str, Host], missed: set[str]) -> set[str]:
    """Deletes the present password from the phones, unless they may need it for one of the
    ``missed`` phones and places. Returns those that the next `up` must try again."""
    if not missed:
        lent = backup_keys.lent([present])
        missed = {*hosts} - {*query_reachable(lambda host: _run(host, "forget", **lent), hosts)}
    if missed:
        echo_once(
            "warning: backupPassword, which opens all backups, stays on the phones until "
            f"`{hint('up')}` has reached {', '.join(sorted(missed))}"
        )
    return missed


def remember_repositories(hosts: Mapping[str, Host], saved: Saved) -> None:
    """Tells the phones which repositories are the lab's, before the state ``saved`` is emptied.
    If no phone takes them, `up` names those whose password it does not change."""
    if names := " ".join(sorted({*_recorded_repositories(saved)})):
        query_reachable(lambda host: _run(host, "remember", VOLUME_NAMES=names), hosts)


def _recorded_repositories(saved: Saved) -> Iterable[str]:
    """Yields each repository that a volume in Pulumi's state may have, even of a removed stack."""
    for passwords in DeployedPasswords.all(saved):
        yield from passwords.repositories or ()
    for record in DeployedVolumes.all(saved):
        for volume, phones in (record.homes or {}).items():
            yield from (volume, *(f"{volume}@{phone}" for phone in phones))


def _renew(olds: _Props, news: _Props, ready: Mapping[str, Host], names: Iterable[str]) -> _Props:
    """Returns ``news`` with the results of changing the password at each place that is not done."""
    done = [place for place in olds.get("renewed", ()) if _is_still_done(place, olds, news)]
    due = [place for place in news["places"] if place not in done]
    settings = backup_keys.lent([news["password"]]) | {"VOLUME_NAMES": " ".join(sorted(names))}
    results = map_all(partial(_renew_place, ready, settings), due)
    # Without an earlier password, only a backup that nothing opens is worth a warning.
    has_earlier = bool(news["previous_passwords"])
    left = [leftover for result in results for leftover in result.left if has_earlier]
    foreign = [
        leftover
        for result in results
        for leftover in (result.foreign if has_earlier else result.unopened)
    ]
    for line in (*map(old_passwords.left_text, left), *map(old_passwords.foreign_text, foreign)):
        echo_once(f"warning: {line}")
    done_names = {place.partition(" ")[0] for place in done}
    return {
        **news,
        "renewed": done
        + [place for place, result in zip(due, results, strict=True) if not result.left],
        "left": left,
        "foreign": [old for old in olds.get("foreign", ()) if old["place"] in done_names] + foreign,
    }


def _is_still_done(place: str, olds: _Props, news: _Props) -> bool:
    has_new_volume = not {*news.get("outside", ())} <= {*olds.get("outside", ())}
    return (
        place in news["places"]
        and olds["password"] == news["password"]
        and {*olds["previous_passwords"]} == {*news["previous_passwords"]}
        and olds.get("has_keys") == news.get("has_keys")
        and not (has_new_volume and are_external([place]))
    )


def _renew_place(
    ready: Mapping[str, Host], settings: Mapping[str, str], place: str
) -> old_passwords.Renewal:
    name = place.partition(" ")[0]
    is_outside = are_external([place])
    # A phone does the work for the repositories that it stores, which spreads the load.
    host = next(iter(ready.values()), None) if is_outside else ready.get(name)
    if host is None:
        reason = "no phone answers" if is_outside else "it does not answer"
        return old_passwords.failed_renewal(name, reason)
    settings = {**settings, "IS_OUTSIDE": "yes" if is_outside else ""}
    result = _renew_on(host, settings, place)
    # If the earlier password is lost, only a volume's own phone still has its key.
    for other in ready.values():
        if result.unopened and other != host:
            again = _renew_on(other, settings, place)
            result = result if again.left else again
    return result


def _renew_on(host: Host, settings: Mapping[str, str], place: str) -> old_passwords.Renewal:
    name, _, url = place.partition(" ")
    try:
        return old_passwords.parse_renewal(name, _run(host, "renew", url, **settings))
    except UnreachableError:
        return old_passwords.failed_renewal(name, f"{host.name} does not answer")
    except PhoneError as error:
        return old_passwords.failed_renewal(name, str(error))
