"""Which stack of a lab is made first, and what a person is told where none can be."""

from __future__ import annotations

from typing import Any

import pytest

from components.base.errors import CloudletError
from components.compose import Content, Network, Service, StackSpec, load
from components.services.stack_order import arrange, closest_name


def stack(name: str, *uses: str, makes: str = "", waits_for: str = "") -> StackSpec:
    outside = (waits_for,) if waits_for else ()
    networks = {each: Network(name=each, external=True) for each in uses}
    if makes:
        networks[makes] = Network(name=makes)
    web = Service(name="web", image="a", depends_on_outside=outside)
    return StackSpec(name=name, services={"web": web}, networks=networks)


def lab(*stacks: StackSpec) -> dict[str, StackSpec]:
    return {each.name: each for each in stacks}


def test_a_stack_comes_after_the_one_whose_network_it_uses() -> None:
    plan = arrange(lab(stack("app", "proxy"), stack("blog", "proxy"), stack("edge", makes="proxy")))
    assert plan.order == ("edge", "app", "blog")
    assert plan.makers == {("networks", "proxy"): "edge"}


@pytest.mark.parametrize("kind", ["secrets", "configs"])
def test_a_stack_comes_after_the_one_whose_secret_or_config_it_uses(kind: str) -> None:
    theirs: Any = {kind: {"key": Content(name="key", external=True)}}
    mine: Any = {kind: {"key": Content(name="key", data=b"1")}}
    service = {"web": Service(name="web", image="a")}
    user = StackSpec(name="app", services=service, **theirs)
    maker = StackSpec(name="vault", services=service, **mine)
    assert arrange(lab(user, maker)).makers == {(kind, "key"): "vault"}


def test_what_no_other_stack_uses_or_makes_does_not_affect_the_order() -> None:
    plan = arrange(lab(stack("app", "by-hand"), stack("edge", makes="proxy")))
    assert plan.order == ("app", "edge")
    assert plan.makers == {}
    assert plan.offers == {"networks": ("proxy",)}


@pytest.mark.parametrize(
    ("written", "meant"),
    [
        ("proxy", "edge_proxy"),
        ("traefik-pubic", "traefik-public"),
        ("traefik_public", "traefik-public"),
        ("app2_default", ""),
        ("database", ""),
    ],
)
def test_a_name_that_nobody_makes_may_be_a_typo_for_one_that_a_stack_makes(
    written: str, meant: str
) -> None:
    assert closest_name(written, ("edge_proxy", "traefik-public", "app1_default")) == meant


def test_stacks_that_need_each_other_first_are_refused_by_name() -> None:
    one = stack("app", "front", makes="back")
    with pytest.raises(CloudletError) as caught:
        arrange(lab(one, stack("edge", "back", makes="front"), stack("web", "front")))
    assert str(caught.value) == (
        "stacks: app, edge wait for each other: app uses the network front of edge; edge uses the "
        "network back of app. Define all of these objects in one stack, and write external: true "
        "for them in the other stacks"
    )


@pytest.mark.parametrize("name", ["web", "edge_web"])
def test_a_service_waits_for_that_of_another_stack(name: str) -> None:
    plan = arrange(lab(stack("app", waits_for=name), stack("edge")))
    assert plan.order == ("edge", "app")
    assert plan.awaited == {("app", "web"): ("edge_web",)}


@pytest.mark.parametrize(
    ("name", "why"),
    [
        ("traefik", "no stack of the lab has this service; correct the name, or remove it"),
        ("web", "several stacks have a service of that name; write blog_web or edge_web"),
        ("databse", "no stack of the lab has this service; did you mean database?"),
        ("cahce", "no stack of the lab has this service; did you mean cache?"),
    ],
)
def test_a_dependency_that_the_lab_lacks_or_has_twice_is_one_warning(name: str, why: str) -> None:
    """Docker ignores it too, but it may be a misspelt name."""
    text = f"services: {{api: {{image: a, depends_on: [{name}]}}, database: {{image: a}}}}"
    app = load(text, source="app.yml", stack="app", variables={}, read=lambda _: b"")
    cache = StackSpec(name="fast", services={"cache": Service(name="cache", image="a")})
    plan = arrange(lab(app, stack("blog"), stack("edge"), cache))
    assert plan.awaited == {}
    assert (*app.warnings, *plan.warnings) == (
        f"stacks.app: services.api.depends_on: cloudlet does not wait for {name}, because {why}",
    )


def test_a_dependency_that_would_close_a_cycle_is_left_out_with_a_warning() -> None:
    plan = arrange(lab(stack("app", "proxy"), stack("edge", makes="proxy", waits_for="app_web")))
    assert plan.order == ("edge", "app")
    assert plan.awaited == {}
    assert plan.warnings == (
        "stacks.edge: services.web.depends_on: cloudlet does not wait for app_web, because the "
        "stack app needs the stack edge first",
    )


SHOP = """
services:
  own: {image: postgres, x-cloudlet-replaced-by: "${HOST:-}"}
  web: {image: shop, depends_on: [own]}
  worker: {image: shop, depends_on: [own]}
"""


def shop(host: str, *, more: str = "") -> StackSpec:
    variables = {"HOST": host}
    return load(
        SHOP + more, source="shop.yml", stack="shop", variables=variables, read=lambda _: b""
    )


def test_a_variable_that_names_no_service_of_the_lab_is_one_warning() -> None:
    named = (
        "stacks.shop: services.own.x-cloudlet-replaced-by: no stack of the lab has the service "
        '"${HOST:-}"; '
    )
    assert arrange(lab(shop("database"), stack("edge"))).warnings == (
        f"{named}write its file under stacks.shop.files, or remove the variable",
    )
    spec = shop("databse", more="  database: {image: postgres}\n")
    assert (*spec.warnings, *arrange(lab(spec)).warnings) == (f"{named}did you mean database?",)


@pytest.mark.parametrize("host", ["", "database", "nas.example.org"])
def test_a_variable_may_name_a_service_of_the_stack_or_a_computer(host: str) -> None:
    plan = arrange(lab(shop(host, more="  database: {image: postgres}\n")))
    assert [line for line in plan.warnings if "replaced-by" in line] == []


@pytest.mark.parametrize("host", ["database", "edge_database"])
def test_a_service_of_another_stack_replaces_one_only_if_a_network_leads_there(host: str) -> None:
    def edge(network: str) -> StackSpec:
        text = f"""
            services: {{database: {{image: postgres, networks: [n]}}}}
            networks: {{n: {{name: {network}}}}}
        """
        return load(text, source="edge.yml", stack="edge", variables={}, read=lambda _: b"")

    shared = "networks: {default: {name: lab, external: true}}"
    assert arrange(lab(shop(host, more=shared), edge("lab"))).warnings == ()
    assert arrange(lab(shop(host), edge("own"))).warnings == (
        "stacks.shop: services.own.x-cloudlet-replaced-by: this stack shares no network with the "
        'stack edge, which has the service "${HOST:-}"; move its file to stacks.shop.files',
    )
