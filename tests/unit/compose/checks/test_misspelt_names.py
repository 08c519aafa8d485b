"""Names that a person misspelt, each with the one that was probably meant."""

from __future__ import annotations

import pytest

from components.compose import ComposeError, StackSpec, load
from components.compose.spelling import misspelt


def stack(service: str, *, builds: bool = False) -> StackSpec:
    return load(
        f"""
            services: {{web: {{image: shop, {service}}}}}
            secrets: {{alerts_to: {{file: a}}}}
            configs: {{settings: {{file: a}}}}
            networks: {{front: }}
            volumes: {{database: }}
        """,
        source="shop.yml",
        stack="shop",
        variables={},
        read=lambda _: b"a",
        builds=builds,
    )


@pytest.mark.parametrize(
    ("service", "place", "kind", "hint"),
    [
        ("secrets: [alert_to]", 'secrets[0]: "alert_to"', "secret", "did you mean alerts_to?"),
        ("configs: [setings]", 'configs[0]: "setings"', "config", "did you mean settings?"),
        ("networks: [frnot]", 'networks[0]: "frnot"', "network", "did you mean front?"),
        ("volumes: ['db:/a']", 'volumes[0]: "db:/a"', "volume", "write it under the top-level key"),
        ("volumes: ['databse:/a']", 'volumes[0]: "databse:/a"', "volume", "did you mean database?"),
        ("build: {secrets: [to]}", 'build.secrets[0]: "to"', "secret", "write it under"),
        ("build: {secrets: [alrts_to]}", "build.secrets[0]", "secret", "did you mean alerts_to?"),
    ],
)
def test_a_name_that_the_file_does_not_define_is_reported_with_the_one_it_has(
    service: str, place: str, kind: str, hint: str
) -> None:
    with pytest.raises(ComposeError) as caught:
        stack(service, builds=True)
    (line,) = caught.value.problems
    assert line.startswith(f"shop.yml: services.web.{place}")
    assert f": the file has no such {kind}; {hint}" in line


def test_names_that_differ_in_a_number_are_no_mistake() -> None:
    assert misspelt("phone-5", ["phone-1", "phone-2"]) == ""
    assert misspelt("phone2", ["phone-1", "phone-2"]) == "phone-2"


@pytest.mark.parametrize(
    ("label", "told"),
    [
        ("cloudlet.one-tsk: 'true'", "did you mean cloudlet.one-task?"),
        ("cloudlet.pages.80: Shop", "did you mean cloudlet.page.80?"),
        ("cloudlet.bakup.database: dump", "did you mean cloudlet.backup.database?"),
        ("cloudlet.login: 'true'", "write login at the hostname, under cloudlet:names"),
        ("cloudlet.keep-port: '22'", "write keepPort at the hostname, under cloudlet:names"),
        ("cloudlet.page: Shop", "did you mean cloudlet.page.PORT?"),
        (
            "cloudlet.colour: red",
            "write cloudlet.page.PORT, cloudlet.backup.VOLUME, cloudlet.accept, "
            "cloudlet.early-name, cloudlet.one-task, cloudlet.one-writer, cloudlet.leaves-volume "
            "or cloudlet.restart-unhealthy",
        ),
    ],
)
def test_a_label_that_cloudlet_does_not_read_is_a_warning(label: str, told: str) -> None:
    place = label.partition(":")[0]
    service = f"volumes: ['database:/data'], deploy: {{labels: {{{label}}}}}"
    assert stack(service).warnings == (
        f"shop.yml: services.web.deploy.labels.{place}: cloudlet reads no such label; {told}",
    )


@pytest.mark.parametrize(
    ("volume", "hint"),
    [("databse", "did you mean cloudlet.backup.database?"), ("x", "write one of its volumes")],
)
def test_a_copy_of_a_volume_that_the_service_lacks_is_a_warning(volume: str, hint: str) -> None:
    label = f"cloudlet.backup.{volume}"
    service = f"volumes: ['database:/data'], deploy: {{labels: {{{label}: dump}}}}"
    assert stack(service).warnings == (
        f"shop.yml: services.web.deploy.labels.{label}: the service has no volume {volume}; {hint}",
    )


def test_a_switch_with_an_unclear_value_is_a_warning() -> None:
    (line,) = stack("""deploy: {labels: ['cloudlet.leaves-volume="false"']}""").warnings
    assert "cloudlet ignores this value" in line


@pytest.mark.parametrize(
    "label", ["page.80", "backup.database", "backup.shop_database", "one-task", "leaves-volume"]
)
def test_a_label_that_cloudlet_reads_is_no_warning(label: str) -> None:
    service = f"volumes: ['database:/data'], deploy: {{labels: {{cloudlet.{label}: yes}}}}"
    assert stack(f"ports: ['80:8080'], {service}").warnings == ()


@pytest.mark.parametrize(
    ("labels", "place", "told"),
    [
        (
            "{cloudlet.page.8080: Shop}",
            ".cloudlet.page.8080",
            "the service publishes no port 8080; write cloudlet.page.80",
        ),
        (
            "{cloudlet.page.web: Shop}",
            ".cloudlet.page.web",
            "the service publishes no port web; write cloudlet.page.80",
        ),
        (
            "['cloudlet.page.80: Shop']",
            "[0]",
            "has no title; in a list, write = after the port",
        ),
    ],
)
def test_a_page_that_nobody_could_open_is_a_warning(labels: str, place: str, told: str) -> None:
    service = f"ports: ['80:8080'], deploy: {{labels: {labels}}}"
    assert stack(service).warnings == (f"shop.yml: services.web.deploy.labels{place}: {told}",)


def test_a_misspelt_driver_for_logs_is_a_warning() -> None:
    assert stack("logging: {driver: jsonfile}").warnings == (
        "shop.yml: services.web.logging.driver: Docker has no such driver; did you mean json-file?",
    )
    assert stack("logging: {driver: loki}").warnings == ()


def test_a_variable_with_a_colon_in_a_list_is_a_warning_that_keeps_its_value() -> None:
    assert stack("environment: ['PASSWORD: hidden']").warnings == (
        "shop.yml: services.web.environment[0]: has no value, so cloudlet leaves it out; in a "
        "list, write NAME=value",
    )


def test_a_page_of_a_service_without_ports_is_a_warning() -> None:
    (line,) = stack("deploy: {labels: {cloudlet.page.80: Shop}}").warnings
    assert line.endswith("the service publishes no port 80; write this port under ports")


def with_variables(value: str, *names: str) -> StackSpec:
    return load(
        f"services: {{web: {{image: shop, environment: {{A: '{value}'}}}}}}",
        source="shop.yml",
        stack="shop",
        variables=dict.fromkeys(names, "hidden"),
        read=lambda _: b"",
    )


@pytest.mark.parametrize("value", ["${DB_HOSTNME}", "$DB_HOSTNAEM", "${db_hostname}"])
def test_a_misspelt_variable_gets_the_name_of_the_defined_one(value: str) -> None:
    assert with_variables(value, "DB_USER", "DB_HOSTNAME").warnings[-1] == (
        f"shop.yml: services.web.environment.A: variable {value.strip('${}')} is not defined; "
        "did you mean DB_HOSTNAME?"
    )


@pytest.mark.parametrize("value", ["${DB_PASWORD:?}", "$DB_PASSWROD", "${db_password}"])
def test_a_misspelt_required_variable_or_password_is_refused_with_the_name(value: str) -> None:
    with pytest.raises(ComposeError, match="; did you mean DB_PASSWORD\\? Otherwise"):
        with_variables(value, "DB_PASSWORD")


@pytest.mark.parametrize(
    ("used", "defined"),
    [
        ("NEXTCLOUD_SMTP_PORT", "NEXTCLOUD_SMTP_HOST"),
        ("MINIO_ROOT_PASSWORD", "MONGO_ROOT_PASSWORD"),
        ("POSTGRES_PASSWORD_FILE", "POSTGRES_PASSWORD"),
        ("USER_GID", "USER_UID"),
        ("DB_PASSWORD_2", "DB_PASSWORD_1"),
    ],
)
def test_a_related_variable_is_not_taken_for_a_typo(used: str, defined: str) -> None:
    try:
        (message,) = with_variables(f"${{{used}}}", defined).warnings
    except ComposeError as error:
        (message,) = error.problems
    assert "did you mean" not in message


@pytest.mark.parametrize("key", ["autoUpdate", "auto_update"])
def test_auto_update_in_a_compose_file_points_to_the_labs_file(key):
    with pytest.raises(ComposeError, match="autoUpdate: true at the stack in the lab's file"):
        stack(f"{key}: true")
    extension = f"x-cloudlet-{key}: true"
    top = f"{{services: {{web: {{image: shop}}}}, {extension}}}"
    at_top = load(top, source="shop.yml", stack="shop", variables={}, read=lambda _: b"")
    for spec in (stack(extension), at_top):
        (warning,) = spec.warnings
        assert "autoUpdate: true at the stack in the lab's file" in warning
