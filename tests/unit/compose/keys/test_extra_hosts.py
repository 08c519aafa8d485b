"""An address in ``extra_hosts`` that Docker would refuse is an error before any deployment."""

import pytest

from components.compose import ComposeError, load
from components.project.plan_data import PLACEHOLDER
from tests.support.compose_comparison import ours
from tests.unit.compose.translation.test_translation import app


@pytest.fixture(params=["file", "compose"])
def hosts(request, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)

    def read(written, **secrets):
        folder = app(f"extra_hosts: {written}")
        if request.param == "compose":
            spec = ours(folder, secrets)
        else:
            text = (folder / "compose.yaml").read_text()
            spec = load(text, source="app.yml", stack="app", variables=secrets, read=bytes)
        return spec.services["web"].extra_hosts

    return read


@pytest.mark.parametrize(
    "written",
    ["['10.0.0.5:db']", "['::1=db']", "{10.0.0.5: db}", "[db=10.0.0.256]", "{db: $S}", "[db=$S]"],
)
def test_an_invalid_address_gets_one_error_that_shows_no_secret(hosts, written):
    with pytest.raises(ComposeError, match=r"extra_hosts.*write the name first") as refusal:
        hosts(written, S="hunter2")
    (line,) = refusal.value.problems
    assert "hunter2" not in line


@pytest.mark.parametrize("form", ["['db:$S']", "['db=$S']", "{db: $S}"])
@pytest.mark.parametrize(
    "address", ["10.0.0.5", " 10.0.0.5", "::1", "[::1]", "host-gateway", f"{PLACEHOLDER}12"]
)
def test_valid_addresses_and_secrets_that_a_preview_lacks_are_accepted(hosts, form, address):
    assert hosts(form, S=address) == (("db", address.strip("[]")),)
