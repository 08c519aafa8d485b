"""The settings of `acme`, and when `status` warns of its certificate."""

from __future__ import annotations

import json
import subprocess
from pathlib import Path
from typing import Any

import pytest

from cloudlet.lab_file import lab_files
from cloudlet.operations.monitoring import https_status
from components import config
from components.names import acme
from tests.support.config_samples import handed

DAY = 86400
LAB = {
    "phones": {"phone-1": {"address": "10.0.0.1", "role": "manager"}},
    "ssh": {"user": "cloudlet", "privateKeyFile": "no/key"},
    "names": {"wiki": "wiki_web:80"},
    "domain": "school.dedyn.io",
    "acme": {"provider": "desec"},
    "dnsToken": " hush\n",
}


def settings(encrypted: tuple[str, ...] = ("dnsToken", "certificate"), **changes: Any) -> Any:
    values = {key: it for key, it in (LAB | changes).items() if it is not None}
    texts = {key: it if isinstance(it, str) else json.dumps(it) for key, it in values.items()}
    return acme.settings(config.load(texts, root=Path(), encrypted=encrypted))


def test_a_provider_and_a_token_are_enough_for_lets_encrypt() -> None:
    found = settings()
    assert (found["TOKEN_VARIABLE"], found["TOKEN"]) == ("DESEC_TOKEN", "hush")
    assert found["SERVER"] == "https://acme-v02.api.letsencrypt.org/directory"


def test_only_a_different_domain_or_authority_needs_a_different_certificate() -> None:
    same = settings(dnsToken="new", acme={"provider": "duckdns"}, names={"a": "a_web:80"})
    staging = settings(acme={"provider": "desec", "server": "https://ca.test/dir"})
    assert settings()["ID"] == same["ID"]
    assert len({each["ID"] for each in (same, staging, settings(domain="a.org"))}) == 3


@pytest.mark.parametrize(
    ("changes", "line"),
    [
        ({"domain": None}, "acme: needs a domain"),
        ({"dnsToken": None}, "dnsToken: is missing, but acme needs it; run .*secret.*dnsToken"),
        ({"dnsToken": " "}, "dnsToken: is "),
        ({"encrypted": ()}, "dnsToken: is in plain text"),
        ({"certificate": "x"}, "certificate: acme gets one, too"),
        ({"acme": {"provider": "deSEC"}}, "acme.provider: 'deSEC' is not a code"),
        ({"acme": {"provider": "desec", "server": "ca.test"}}, "acme.server: must begin"),
        ({"acme": {"provider": "desec", "environment": {"A": "1\nB=2"}}}, "A: has several lines"),
        (
            {"acme": {"provider": "desec", "environment": {"DESEC_TOKEN": "hush"}}},
            "acme.environment.DESEC_TOKEN: would be plain in the state; .*secret.*dnsToken",
        ),
        ({"acme": {"provider": "desec", "email": "a@b.org"}}, "environment: {LEGO_EMAIL: …}"),
        ({"domain": "school.internal"}, "domain: Let's Encrypt gives no certificate"),
        ({"names": {"wiki": {"service": "wiki_web", "port": 80}}}, "port: .* as in wiki_web:80"),
        ({"names": {"wiki": "wiki_web:80", "public": True}}, "names.public: is true or false"),
    ],
)
def test_a_mistake_names_its_key_and_not_the_token(changes: dict[str, Any], line: str) -> None:
    with pytest.raises(config.ConfigError, match=line) as raised:
        settings(**changes)
    assert "hush" not in str(raised.value)


def test_a_lab_with_acme_needs_no_authority_of_its_own(tmp_path: Path) -> None:
    file = tmp_path / "Pulumi.school.yaml"
    file.write_text("config:\n  cloudlet:names: {}\n  cloudlet:acme: {}\n")
    assert not lab_files.lacks_authority(file)


@pytest.mark.parametrize(
    ("life", "left", "word"),
    [(90, 23, ""), (90, 22, "expires"), (6, 2, ""), (6, 1, "expires"), (6, -1, "expired")],
)
def test_status_warns_in_the_last_quarter_of_a_certificates_life(life, left, word) -> None:
    start = f"on phone-1 {word} on 1970-04-11 00:00 UTC, and lego failed: KO"
    warned = https_status.not_renewed("phone-1", f"{100 * DAY} {life * DAY} KO", (100 - left) * DAY)
    assert [line.partition(";")[0].partition("HTTPS ")[2] for line in warned] == (
        [start] if word else []
    )


def test_a_token_under_acme_gets_the_advice_to_save_it_as_a_secret():
    lab = {
        "phones": {"phone-1": {"address": "10.0.0.1", "role": "manager"}},
        "acme": {"provider": "desec", "token": "hush"},
    }
    with pytest.raises(config.ConfigError) as raised:
        config.load(handed(lab), root=Path(), encrypted=())
    (advice,) = (line for line in raised.value.problems if line.startswith("acme.token"))
    assert "dnsToken" in advice
    assert "hush" not in str(raised.value)


def test_an_authority_of_your_own_may_sign_a_private_domain() -> None:
    own = {"provider": "httpreq", "server": "https://ca.internal/dir"}
    assert settings(domain="school.internal", acme=own)["DOMAIN"] == "school.internal"


@pytest.mark.parametrize(("missing", "unused"), [("names", "acme"), ("acme", "dnsToken")])
def test_a_setting_that_has_no_effect_gets_a_warning(missing: str, unused: str) -> None:
    values = {key: it for key, it in LAB.items() if key != missing}
    lab = config.load(handed(values), root=Path(), encrypted=("dnsToken",))
    assert f"{unused}: is not used, because {missing} is missing" in lab.warnings


def environment(provider: str = "desec", **variables: str) -> dict[str, Any]:
    return {"provider": provider, "environment": variables}


@pytest.mark.parametrize(
    ("written", "added"),
    [
        (environment(), {"LEGO_DNS_PROPAGATION_WAIT=3m"}),
        (environment("duckdns", LEGO_EMAIL="a@b.org"), {"LEGO_DNS_PROPAGATION_WAIT=3m"}),
        # These may need more than three minutes.
        (environment("netcup"), {"LEGO_DNS_PROPAGATION_DISABLE_RNS=true"}),
        (environment(DESEC_PROPAGATION_TIMEOUT="900"), {"LEGO_DNS_PROPAGATION_DISABLE_RNS=true"}),
        (environment(LEGO_DNS_PROPAGATION_WAIT="1m30s"), set()),
        (environment("httpreq", LEGO_DNS_PROPAGATION_DISABLE_ANS="true"), set()),
    ],
)
def test_lego_waits_for_no_cache_unless_the_file_says_how_it_waits(written, added) -> None:
    own = set(map("=".join, written["environment"].items()))
    assert set(settings(acme=written)["ENVIRONMENT"].splitlines()) == own | added


@pytest.mark.parametrize(
    ("changes", "line"),
    [
        ({"acme": environment("letsencrypt")}, "acme.provider: letsencrypt is an authority"),
        ({"acme": environment("lets-encrypt")}, "acme.provider: lets-encrypt is an authority"),
        ({"acme": environment("duck-dns")}, "acme.provider: .*did you mean duckdns"),
        ({"acme": environment("cloudfare")}, "acme.provider: .*did you mean cloudflare"),
        ({"acme": environment("digital-ocean")}, "acme.provider: .*did you mean digitalocean"),
        ({"acme": environment("manual")}, "acme.provider: manual needs a person"),
        ({"acme": environment(LEGO_DNS_PROPAGATION_WAIT="180")}, "WAIT: needs a unit"),
        ({"acme": environment() | {"tokenVariable": "DESEC_TOKEN_FILE"}}, "write DESEC_TOKEN$"),
        ({"domain": "school.example"}, "domain: Let's Encrypt gives no certificate"),
        ({"domain": "home.arpa"}, "domain: Let's Encrypt gives no certificate"),
    ],
)
def test_a_setting_with_which_no_certificate_can_come_is_refused(changes, line) -> None:
    with pytest.raises(config.ConfigError, match=line):
        settings(**changes)


@pytest.mark.parametrize("provider", ["acme-dns", "cloudns", "cloudru", "dnsexit", "dode", "dyn"])
def test_a_provider_with_a_similar_code_is_taken(provider: str) -> None:
    assert settings(acme=environment(provider))["PROVIDER"] == provider


def test_cloudflare_needs_no_token_variable() -> None:
    assert settings(acme=environment("cloudflare"))["TOKEN_VARIABLE"] == "CLOUDFLARE_DNS_API_TOKEN"


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("OVH_APPLICATION_SECRET", "hush"),
        ("OVH_CONSUMER_KEY", "hush"),
        ("NETCUP_API_PASSWORD", "hush"),
        ("CF_ZONE_API_TOKEN", "hush"),
        ("LEGO_EAB_HMAC", "hush"),
        ("NICMANAGER_API_OTP", "hush"),
        ("EPIK_SIGNATURE", "hush"),
        ("MYADDR_PRIVATE_KEYS_MAPPING", "lab:hush"),
        ("GCE_SERVICE_ACCOUNT", '{"private_key": "hush"}'),
        ("TF_VAR_private_key_password", "hush"),
        ("HTTPREQ_ENDPOINT", "https://ada:hush@dns.example.org"),
    ],
)
def test_a_second_secret_is_refused_as_text_and_taken_from_the_labs_secrets(name, value) -> None:
    with pytest.raises(config.ConfigError, match=f"{name}: would be plain.*SET={name}") as raised:
        settings(acme=environment(**{name: value}))
    assert "hush" not in str(raised.value)
    named = environment(**{name: f"${{{name}}}"})
    with pytest.raises(config.ConfigError, match=f"{name}: .* is missing; run .*SET={name}"):
        settings(acme=named)
    found = settings(("dnsToken", "secrets"), acme=named, secrets={name: value}, dnsToken="t")
    assert [key for key in found if "hush" in found[key]] == ["SECRET_ENVIRONMENT"]
    assert found["SECRET_ENVIRONMENT"] == f"{name}={value}"


def test_a_name_or_an_id_may_be_plain() -> None:
    plain = {"DNSUPDATE_TSIG_KEY": "lab", "AWS_ACCESS_KEY_ID": "id", "HTTPREQ_USERNAME": "ada"}
    plain["GCE_IMPERSONATE_SERVICE_ACCOUNT"] = "lego@example.org"
    assert "TSIG_KEY=lab" in settings(acme=environment(**plain))["ENVIRONMENT"]


def test_a_secret_with_several_lines_sets_no_other_variable() -> None:
    with pytest.raises(config.ConfigError, match="several lines"):
        settings(("dnsToken", "secrets"), acme=environment(A="${A}"), secrets={"A": "1\nB=2"})


@pytest.mark.integration
def test_a_second_secret_is_secret_in_the_state_and_reaches_lego(monkeypatch) -> None:
    written = environment(OVH_CONSUMER_KEY="${KEY}", LEGO_DNS_PROPAGATION_WAIT="1m")
    found = settings(("dnsToken", "secrets"), acme=written, secrets={"KEY": "second"})
    props: dict[str, Any] = {}
    monkeypatch.setattr(acme.Resource, "__init__", lambda *given: props.update(given[3]))
    monkeypatch.setattr(acme.pulumi.Output, "secret", lambda value: {"secret": value})
    acme.Acme("phone-1", {}, found, [])
    assert "second" not in str(props["settings"])
    for key in ("token", "secret_environment"):
        props[key] = props[key]["secret"]
    monkeypatch.setattr(acme.installed, "run", lambda *_, settings, **__: settings["SETTINGS"])
    script = f'{acme.AcmeProvider().call("serve", props)}\necho "$ENVIRONMENT"'
    assert subprocess.check_output(["sh"], input=script, text=True).splitlines() == [
        "LEGO_DNS_PROPAGATION_WAIT=1m",
        "OVH_CONSUMER_KEY=second",
    ]
