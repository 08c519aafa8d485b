"""Lists old and new values of a service's changed settings, with secrets masked. Does no I/O."""

import re
from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from typing import Any, Final, NamedTuple, NotRequired, TypedDict, cast

from components.base import typed_passwords
from components.base.redaction import SECRET, SHORT_SECRET, is_distinctive, replace_words
from components.compose import Service, build_names
from components.compose.folders.data_folders import is_release
from components.compose.image_references import familiar
from components.compose.model import SecretPlaces
from components.compose.units import whole_numbers
from components.remote.swarm_objects import AttachmentSpec, ServiceSpec
from components.state.old_specs import doubtful_paths, free_texts

from .docker_spec import ServiceReferences, service_spec
from .drift import PLACES, value_at
from .spec_secrets import number_paths, secret_paths, texts, typed_paths, variable_paths
from .spec_settings import settings

NEW_SECRET: Final = "[new secret]"
# Shown for an old value that may be a secret, if the state is from a release that traced none.
HIDDEN: Final = "[hidden]"
# Shown for an image that `up` will build, or whose digest it will look up, and for an Output.
NOT_KNOWN_YET: Final = "[known after up]"
# The input of a rollout with the current secrets of its stack and lab. The state never stores it.
KNOWN_SECRETS: Final = "known_secrets"
_SHORT_DIGEST: Final = len("sha256:") + 12
_REPEATED_HIDDEN: Final = re.compile(r"\[hidden\](?: \[hidden\])+")
_FINGERPRINT: Final = re.compile(r"-[0-9a-f]{8}(?=,|$)")


class Legend(TypedDict):
    """Facts that a service's spec lacks, such as network names, but a preview needs to show it."""

    secret_paths: list[str]
    networks: list[str]
    depends_on: list[str]
    # Missing if an older release wrote ``secret_paths``, which then lacks encrypted variables and
    # some env files.
    traced: NotRequired[bool]
    # As in SecretPlaces, but a variable is given by its path. Each is missing if it is empty.
    secret_keys: NotRequired[list[str]]
    secret_variables: NotRequired[list[str]]
    secret_names: NotRequired[list[str]]


class SpecChange(NamedTuple):
    """A setting's old and new value; ``None`` means unset."""

    key: str
    old: str | None
    new: str | None


def legend(
    service: Service,
    around: ServiceReferences,
    networks: Mapping[str, str],
    secrets: Collection[str],
    places: SecretPlaces | None = None,
) -> Legend:
    """Collects a service's network names, its dependencies, and the paths of the fields in its spec
    that hold secrets, for display in a preview. ``networks`` maps compose keys to Docker names."""
    plain = service_spec(service, service.image, [], replace(around, conceal=str))
    places = places or SecretPlaces()
    keys = sorted(key for owner, key in places.keys if owner == service.name)
    names = [name for owner, name in places.variables if owner == service.name]
    variables = variable_paths(plain, names)
    versions = tuple(mount.volume_subpath for mount in service.mounts if is_release(mount.source))
    legend = Legend(
        secret_paths=[*secret_paths(plain, service, secrets), *variables, *number_paths(keys)],
        networks=[networks[attachment.network] for attachment in service.attachments],
        # The filler of a folder's version has a new name after each edit.
        depends_on=sorted(name for name in service.depends_on if not name.endswith(versions)),
        traced=True,
    )
    if keys:
        legend["secret_keys"] = keys
    if variables:
        legend["secret_variables"] = variables
    if places.names:
        legend["secret_names"] = sorted(places.names)
    return legend


def hides_replicas(*versions: Mapping[str, Any]) -> bool:
    """Returns whether the replica count is a secret in any of these inputs of a rollout."""
    return any("deploy.replicas" in legend.get("secret_keys", ()) for legend in _legends(versions))


def secret_names(*versions: Mapping[str, Any]) -> set[str]:
    """Returns the names that any of these inputs of rollouts lists as secret."""
    return {name for legend in _legends(versions) for name in legend.get("secret_names", ())}


def without_names(lines: Iterable[str], names: Collection[str]) -> tuple[str, ...]:
    """Masks the result of :func:`secret_names` in messages."""
    masks = dict.fromkeys(filter(is_distinctive, names), SECRET)
    return tuple(replace_words(line, masks) for line in lines)


def _legends(versions: Iterable[Mapping[str, Any]]) -> Iterator[Legend]:
    return (inputs["legend"] for inputs in versions if isinstance(inputs.get("legend"), dict))


def changes(olds: Mapping[str, Any], news: Mapping[str, Any]) -> list[SpecChange]:
    """Returns the service settings that differ between the old and new Pulumi inputs of a rollout.
    ``olds`` is empty for a new service."""
    new = _version(news, {})
    ids = [network["Target"] for network in value_at(news["spec"], "networks") or ()]
    old = _version(olds, dict(zip(map(str, ids), new.networks, strict=True))) if olds else None
    if old:
        known: list[str] | object = news.get(KNOWN_SECRETS)
        old, new = _hide_both(old, new, cast("list[str]", known) if isinstance(known, list) else [])
    before, after = dict(old.settings()) if old else {}, dict(new.settings())
    differences = [*_image_change(old, new, news.get("image_name", ""))]
    if differences and "image" in new.keys:
        differences = [
            _change("image", SECRET, SECRET) if old else SpecChange("image", None, SECRET)
        ]
    for key in dict.fromkeys([*after, *before]):
        one, other = before.get(key), after.get(key)
        if key == "depends_on" and olds and "legend" not in olds:
            continue
        if one is None or other is None:
            differences.append(SpecChange((one or other or _UNSET).key, _shown(one), _shown(other)))
        elif one.raw != other.raw:
            differences.append(_change(other.key, one.shown, other.shown))
    return differences


def texts_by_setting(props: Mapping[str, Any]) -> dict[str, tuple[str, frozenset[str]]]:
    """Returns, for each setting in a rollout's inputs, its name for display and its strings."""
    return {key: (setting.key, setting.texts) for key, setting in _version(props, {}).settings()}


class _Setting(NamedTuple):
    key: str
    raw: str
    shown: str
    texts: frozenset[str]  # the spec's strings that make up the setting


_UNSET: Final = _Setting("", "", "", frozenset())


@dataclass(frozen=True)
class _ServiceVersion:
    """One version of a service. ``secret`` and ``doubtful`` strings are never shown."""

    spec: ServiceSpec
    networks: list[str]
    depends_on: list[str]
    secret: frozenset[str]
    doubtful: frozenset[str]
    # As in SecretPlaces.
    keys: frozenset[str]
    variables: frozenset[str]
    names: frozenset[str]

    def show(self, text: str) -> str:
        if NOT_KNOWN_YET in text:
            return NOT_KNOWN_YET
        if text in self.secret:
            return SECRET
        return HIDDEN if text in self.doubtful else typed_passwords.masked(text)

    def settings(self) -> Iterator[tuple[str, _Setting]]:
        for place in PLACES:
            yield from self._settings_of(place)
        if needs := ", ".join(self.depends_on):
            shown = ", ".join(SECRET if name in self.names else name for name in self.depends_on)
            yield "depends_on", _Setting("depends_on", needs, shown, frozenset())

    def _settings_of(self, place: str) -> Iterator[tuple[str, _Setting]]:
        masks = dict.fromkeys(self.variables if place == "environment" else self.names, SECRET)
        read: list[str] = []

        def note(text: str) -> str:
            read.append(text)
            return text

        pairs = zip(
            *(settings(self.spec, show, [place]) for show in (note, self.show)), strict=True
        )
        for (raw_key, raw), (key, text) in pairs:
            shown = _REPEATED_HIDDEN.sub(HIDDEN, text)
            if key.startswith(("secrets ", "configs ")):
                # The name of a secret ends with a hash of its content.
                shown = _FINGERPRINT.sub("", shown)
            shown = SECRET if place in self.keys else replace_words(shown, masks)
            yield raw_key, _Setting(replace_words(key, masks), raw, shown, frozenset(read))
            read.clear()


def _hide_both(
    old: _ServiceVersion, new: _ServiceVersion, known: Collection[str]
) -> tuple[_ServiceVersion, _ServiceVersion]:
    """Hides both sides of each change that adds, replaces or removes a secret. The other side may
    be the same password, typed into the compose file. ``known`` are the current secrets."""
    before, after = dict(old.settings()), dict(new.settings())
    secret = {*old.secret, *new.secret}
    for key in {*before, *after}:
        one, other = before.get(key, _UNSET), after.get(key, _UNSET)
        removed, added = one.texts - other.texts, other.texts - one.texts
        if removed | added <= secret:
            continue
        moved = [password for password in known if password not in other.raw]
        has_moved = any(_has_word(text, password) for text in removed for password in moved)
        # A command may have several secrets. After a rotation, its other words stay readable.
        gained = len(added & new.secret) - len(removed & old.secret)
        # An empty value is no secret, and shows that an env file is missing.
        if one.raw and (has_moved or gained > 0):
            secret |= removed
        if other.raw and (has_moved or gained < 0):
            secret |= added
    public = {text for _, text in texts(new.spec)}
    both = {
        "secret": frozenset(secret),
        "keys": old.keys | new.keys,
        "variables": old.variables | new.variables,
        "names": old.names | new.names,
    }
    return replace(old, **both, doubtful=old.doubtful - public), replace(new, **both)


def _has_word(text: str, secret: str) -> bool:
    return secret in (text if len(secret) >= SHORT_SECRET else (text, text.partition("=")[2]))


def is_traced(props: Mapping[str, Any]) -> bool:
    """Returns whether the release which wrote these inputs has found all of their secrets."""
    return "traced" in props.get("legend", ())


def recorded_secrets(props: Mapping[str, Any]) -> frozenset[str]:
    """Returns the strings that the release which wrote these inputs has treated as secret."""
    spec: ServiceSpec = whole_numbers(props["spec"])
    parts: dict[str, str] | object = props.get("parts")
    hashes = cast("dict[str, str]", parts) if isinstance(parts, dict) else {}
    paths = props["legend"]["secret_paths"] if "legend" in props else doubtful_paths(spec, hashes)
    by_path = dict(texts(spec))
    return frozenset(by_path[path] for path in paths if path in by_path)


def _version(props: Mapping[str, Any], network_names: Mapping[str, str]) -> _ServiceVersion:
    spec: ServiceSpec = whole_numbers(props["spec"])
    attached: list[AttachmentSpec] = value_at(spec, "networks") or []
    known: Legend | None = props.get("legend")
    recorded, typed = recorded_secrets(props), typed_paths(spec)
    secret = frozenset(text for path, text in texts(spec) if path in typed)
    doubtful = frozenset[str]() if is_traced(props) else recorded | free_texts(spec)
    if known is None:
        names = [network_names.get(network["Target"], network["Target"]) for network in attached]
    else:
        names, secret = known["networks"], secret | recorded
    for network, name in zip(attached, names, strict=True):
        network["Target"] = name
    for kind in ("Secret", "Config"):
        for file in value_at(spec, f"{kind.lower()}s") or ():
            # The name of an external one is the id of a resource that `up` may yet create.
            if not isinstance(file[f"{kind}Name"], str):
                file[f"{kind}Name"] = NOT_KNOWN_YET
    needs = known["depends_on"] if known else []
    keys, paths, hidden = (
        frozenset[str](props.get("legend", {}).get(key, ()))
        for key in ("secret_keys", "secret_variables", "secret_names")
    )
    variables = frozenset(text.partition("=")[0] for path, text in texts(spec) if path in paths)
    return _ServiceVersion(spec, names, needs, secret, doubtful, keys, variables, hidden)


def _image_change(
    old: _ServiceVersion | None, new: _ServiceVersion, name: str
) -> Iterator[SpecChange]:
    """Yields the image's change. ``name`` is the new name and tag, known before the digest."""
    after = value_at(new.spec, "image")
    before = value_at(old.spec, "image") if old else None
    if before == after:
        return
    other = _image(new, after) if isinstance(after, str) else familiar(name) if name else ""
    if old is None:
        yield SpecChange("image", None, other.partition("@")[0] or NOT_KNOWN_YET)
        return
    one = _image(old, str(before))
    tags = [image.partition("@")[0] for image in (one, other)]
    if other and tags[0] != tags[1]:
        yield SpecChange("image", *tags)
    else:
        yield _change("image", one, other if isinstance(after, str) else NOT_KNOWN_YET)


def _image(version: _ServiceVersion, reference: str) -> str:
    # A comparison with a commit has no reference of a built image, but a mask or that commit.
    if (shown := version.show(reference)).startswith(("[", "commit ")):
        return shown
    if build := build_names.name_of(reference):
        return str(build)
    name, at, digest = reference.partition("@")
    return f"{familiar(name)}{at}{digest[:_SHORT_DIGEST]}"


def _change(key: str, old: str, new: str) -> SpecChange:
    """Builds a setting's change. Equal texts mean that a masked secret or a file has changed."""
    if old == new:
        new = new.replace(SECRET, NEW_SECRET) if SECRET in new else f"{new} (new content)"
    return SpecChange(key, old, new)


def _shown(setting: _Setting | None) -> str | None:
    return setting and setting.shown
