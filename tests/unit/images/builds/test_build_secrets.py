"""What is said of a lab's secret in an argument of a build."""

from __future__ import annotations

import pytest

from components.compose import Build, Service, StackSpec
from components.images.builds.build_secrets import problems

SECRETS = ("secret-token", "")


def stack(**args: str) -> StackSpec:
    web = Service(name="web", image="web", build=Build(context=".", args=args))
    plain = Service(name="db", image="db")
    return StackSpec(name="shop", services={"web": web, "db": plain})


@pytest.mark.parametrize("name", ["URL", "HTTPS_PROXY", "PATH"])
def test_a_secret_in_an_argument_is_refused(name: str) -> None:
    (problem,) = problems(stack(**{name: "https://me:secret-token@host"}, VERSION="1"), SECRETS)
    assert problem.startswith(f"stacks.shop: services.web.build.args.{name} contains a secret, and")


@pytest.mark.parametrize(
    "name", ["PATH", "HOME", "LD_PRELOAD", "DOCKER_HOST", "CONTAINERS_CONF", "XDG_RUNTIME_DIR"]
)
def test_a_secret_that_would_be_a_setting_of_the_builder_is_refused(name: str) -> None:
    assert problems(stack(**{name: "short"}), ["short"]) == [
        f"stacks.shop: services.web.build.args.{name} contains a secret, which cloudlet gives the "
        f"builder as an environment variable. But {name} is a setting of the builder itself; "
        "rename the ARG, or use build.secrets"
    ]


def test_what_is_no_secret_may_be_called_as_it_likes() -> None:
    assert problems(stack(PATH="/opt/bin", LD_PRELOAD="x"), SECRETS) == []
    names = ("HTTPS_PROXY", "http_proxy", "TOKEN", "BUILDKIT_INLINE_CACHE", "PATHS")
    assert problems(stack(**dict.fromkeys(names, "postgres:17")), ["postgres"]) == []
