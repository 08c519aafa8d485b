"""Builds a stack's own images on fresh base images, before `update` stops anything."""

import base64
from collections.abc import Mapping, Sequence
from contextlib import chdir
from dataclasses import replace
from typing import Any

from cloudlet.operations.configuration import lock
from cloudlet.operations.pulumi_cli import ROOT
from components.compose import Build, Service
from components.compose.keys.build import users_by_build
from components.compose.secret_marks import marked_values
from components.images import lab_images, registry_login
from components.images.builds import built_image
from components.images.versions.image_lock import Locked
from components.project.hints import hint
from components.state.stacks import DeployedBuild

from . import versions
from .running_lab import RunningLab
from .services import RunningService


def rebuild(
    app: RunningLab, running: Mapping[str, RunningService], began: int
) -> dict[str, Locked]:
    """Returns the new image of each service for which the build has given a different one."""
    lab, builds = app.lab.configured, users_by_build(app.spec.services)
    if not builds:
        return {}
    rebuilt = lock.load(app.lab.stack, lab).rebuilt
    contexts = lab_images.lab_contexts(lab, {app.stack: app.spec}, ROOT, rebuilt)[app.stack]
    built = DeployedBuild.all(app.lab.stack.resources())
    deployed = {image.service: image.settings for image in built if image.stack == app.stack}
    new_images: dict[str, Locked] = {}
    for key, users in builds.items():
        names, build = [f"{app.stack}_{user.name}" for user in users], users[0].build
        assert build is not None
        context, saved = replace(contexts[key], rebuilt=began), deployed.get(key)
        if versions.held_services(lab, app.spec) & {*names}:
            app.echo(f"{names[0]}: stacks.{app.stack}.hold keeps its base image")
        elif (
            saved is None
            or saved["digest"] not in (context.digest, *context.former)
            or any(
                name not in running or running[name].image != saved["reference"] for name in names
            )
        ):
            app.echo(
                f"warning: {names[0]} keeps its base image, because it does not run its present "
                f"files, to which a rollback would return; run `{hint('up')}`, and update again"
            )
        else:
            phone = app.lab.host(saved["place"]["name"]).to_inputs()
            # The context's paths are relative, as for Pulumi.
            with chdir(ROOT):
                secret = {**_secret_inputs(app, users, build), "phone": phone}
                reference = built_image.rebuild(saved, context, build, secret)
            if reference:
                version = replace(versions.locked(reference), platforms=tuple(saved["platforms"]))
                new_images |= dict.fromkeys(names, version)
    return new_images


def _secret_inputs(app: RunningLab, users: Sequence[Service], build: Build) -> dict[str, Any]:
    lab, files = (
        app.lab.configured,
        {key: secret.data or b"" for key, secret in build.secrets.items()},
    )
    passwords = {host: login.password.get_secret_value() for host, login in lab.logins.items()}
    return {
        "args": dict(build.args),
        "secrets": {key: base64.b64encode(data).decode() for key, data in files.items()},
        "logins": {
            host: registry_login.header(host, login.username, passwords[host])
            for host, login in lab.logins.items()
        },
        "hidden": [
            *(lab.secret_values | app.spec.secret_values | marked_values(users, "build")),
            *passwords.values(),
            *(data.decode(errors="replace") for data in files.values()),
        ],
    }
