"""Logins of private registries, as Docker and the builders take them."""

from __future__ import annotations

import base64
import json
from typing import Any

from pydantic import SecretStr

from components.config import RegistryLogin
from components.images import registry_login

LOGINS = {
    "docker.io": RegistryLogin(username="me", password=SecretStr("hub:pass")),
    "registry.lan:5000": RegistryLogin(username="lab", password=SecretStr("s3cret")),
}


def test_docker_is_given_the_login_as_its_own_command_sends_it() -> None:
    text = registry_login.header("ghcr.io", "me", "ÿ?>password")
    assert json.loads(base64.urlsafe_b64decode(text)) == {
        "username": "me",
        "password": "ÿ?>password",
        "serveraddress": "ghcr.io",
    }
    assert registry_login.read(text) == ("me", "ÿ?>password")
    assert registry_login.read("") is None


def test_an_image_is_pulled_with_the_login_of_its_own_registry() -> None:
    for image, expected in {
        "nginx": ("me", "hub:pass"),
        "docker.io/shop/web:1": ("me", "hub:pass"),
        "registry.lan:5000/web": ("lab", "s3cret"),
        "ghcr.io/shop/web": None,
    }.items():
        assert registry_login.login_for(image, LOGINS) == expected


def test_a_builder_reads_the_logins_as_docker_login_writes_them() -> None:
    known = {"docker.io": registry_login.header("docker.io", "me", "a:b"), "ghcr.io": ""}
    assert registry_login.docker_config(known) == {
        "auths": {"https://index.docker.io/v1/": {"auth": base64.b64encode(b"me:a:b").decode()}}
    }


def test_a_cache_asks_its_upstream_with_the_login_of_that_one() -> None:
    known: dict[str, Any] = {"docker.io": "hub", "mirror.lan:5000": "mirror"}
    for upstream, login in {
        None: "hub",
        "http://mirror.lan:5000/": "mirror",
        "https://a": "",
    }.items():
        assert registry_login.header_for_cache(upstream, known) == login
