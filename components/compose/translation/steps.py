"""Runs the steps that translate ``docker compose`` files into one stack file for Swarm."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

from components.compose.checks import empty_settings, unset_credentials
from components.compose.checks.stand_ins import warn_of_stand_ins
from components.compose.folders.bind_mounts import translate_folders
from components.compose.folders.data_folders import KnownFolder
from components.compose.node import YamlNode
from components.compose.report import Report
from components.compose.sections import Part
from components.project.program_terms import stack_setting

from .commands import split_commands
from .disk import Disk
from .draft import Draft
from .networking import translate_networking
from .nodes import Keys, entries, flag, items, node_like, text
from .overriding import remove_repeats
from .project import Project
from .renaming import rename
from .scope import Scope
from .settings import translate_settings
from .variables import inherit, read_env_files

_OBJECTS = ("networks", "volumes", "secrets", "configs")


@dataclass(frozen=True, kw_only=True)
class Translation:
    """A Swarm stack (``part``) made from Compose files. Secrets and configs read ``variables``."""

    part: Part
    variables: Mapping[str, str]
    project: Project
    draft: Draft

    def read(self, path: str) -> bytes:
        return self.draft.files.get(path) or self.project.disk.read(path)


def translate(
    paths: Sequence[str],
    *,
    stack: str,
    variables: Mapping[str, str],
    disk: Disk,
    report: Report,
    known_folders: Mapping[str, KnownFolder] | None = None,
) -> Translation:
    """Translates the compose files at ``paths`` into one Swarm stack file. Errors go to ``report``;
    only invalid YAML raises."""
    root = YamlNode(value=None, path="", report=report)
    project = Project(disk)
    scope = project.scope(
        Scope(variables=variables, report=report), [node_like(root, ".env")], required=False
    )
    scope = replace(scope, variables={"COMPOSE_PROJECT_NAME": stack, **scope.variables})
    if len(paths) == 1 and scope.variables.get("COMPOSE_FILE", paths[0]) != paths[0]:
        report.warn(
            "",
            f"cloudlet ignores COMPOSE_FILE; list its files in {stack_setting(stack, 'compose')}",
        )
    whole = project.merged([node_like(root, path) for path in paths], ".", scope).entries()
    places = {
        name: node
        for name, node in entries(whole, "services").items()
        if name not in project.replaced
    }
    draft = Draft(
        stack=stack,
        services={name: node.entries() for name, node in places.items()},
        places=places,
        known_folders=known_folders or {},
        project_names=_project_names(project, scope),
        objects={section: entries(whole, section) for section in _OBJECTS},
    )
    report.secret_files.update(_secret_files(draft))
    _choose_services(draft, scope.variables.get("COMPOSE_PROFILES", ""))
    for name, service in draft.services.items():
        remove_repeats(service)
        inherit(service, scope, project.scopes["services", name])
    for_contents = _used_contents(draft, project) | dict(scope.variables)
    # Only now, because a value that is overridden, or of an inactive profile, reaches no phone.
    objects = [node for section in draft.objects.values() for node in section.values()]
    unset_credentials.refuse(draft.services.values(), objects)
    empty_settings.refuse(draft.services.values(), draft.objects["volumes"].items())
    for name, service in draft.services.items():
        warn_of_stand_ins(service)
        read_env_files(service, places[name], scope, project.scopes["services", name], project)
        split_commands(service)
    for node in objects:
        warn_of_stand_ins(node.entries() if node.is_mapping else {})
    for name in sorted(report.used & report.origins.keys()):
        if report.origins[name].is_shared:
            draft.note("variables that get the lab's secret of the same name", name)
    translate_settings(draft)
    translate_networking(draft)
    translate_folders(draft, disk)
    rename(draft)
    services = {name: node_like(places[name], keys) for name, keys in draft.services.items()}
    part = {
        section: node_like(root.at(section, None), definitions)
        for section, definitions in {"services": services, **draft.objects}.items()
    }
    return Translation(part=part, variables=for_contents, project=project, draft=draft)


def _project_names(project: Project, scope: Scope) -> dict[str, str]:
    """Returns the names that Compose may give the project, each with its form for messages."""
    names = {scope.variables["COMPOSE_PROJECT_NAME"]: "${COMPOSE_PROJECT_NAME}"}
    if project.name and project.name.is_text:
        names[project.name.text()] = project.name.bare
    return {name: shown for name, shown in names.items() if name}


def _secret_files(draft: Draft) -> Iterator[str]:
    """Yields the env files and the files of secrets, also those of inactive profiles."""
    for service in draft.services.values():
        yield from (text(file.entries(), "path") for file in items(service, "env_file"))
    for secret in draft.objects["secrets"].values():
        if secret.is_mapping and (file := text(secret.entries(), "file")):
            yield file


def _choose_services(draft: Draft, profiles: str) -> None:
    active = {profile.strip() for profile in profiles.split(",")}
    for name, service in list(draft.services.items()):
        service_profiles = {item.text() for item in items(service, "profiles")}
        service.pop("profiles", None)
        if service_profiles and not active & {"*", *service_profiles}:
            del draft.services[name]
            draft.note(
                "services that are left out, because COMPOSE_PROFILES has none of their profiles",
                name,
            )
    if draft.places and not draft.services:
        next(iter(draft.places.values())).problem(
            "every service has a profile; write COMPOSE_PROFILES under the stack's variables"
        )
    for service in draft.services.values():
        needs: Keys = {}
        for name, need in entries(service, "depends_on").items():
            if name not in draft.services and not flag(need.entries(), "required", default=True):
                continue
            if name in draft.places and name not in draft.services:
                need.problem(f"no profile of {name} is active; add one to COMPOSE_PROFILES")
            needs[name] = need
        if "depends_on" in service:
            service["depends_on"] = node_like(service["depends_on"], needs)


def _used_contents(draft: Draft, project: Project) -> dict[str, str]:
    """Removes the secrets and configs that no service uses, because their files need not exist.
    Returns the environment variables from which the remaining ones take their content."""
    variables: dict[str, str] = {}
    for section in ("secrets", "configs"):
        used = {
            text(item.entries(), "source") if item.is_mapping else item.scalar()
            for service in draft.services.values()
            for item in (*items(service, section), *items(entries(service, "build"), section))
        }
        kept = {key: node for key, node in draft.objects[section].items() if key in used}
        draft.objects[section] = kept
        for key, node in kept.items():
            name, scope = text(node.entries(), "environment"), project.scopes[section, key]
            if name in scope.variables:
                variables[name] = scope.variables[name]
                scope.report.used.add(name)
    return variables
