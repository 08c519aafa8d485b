"""The nodes' certificates last as long as `certificateExpiry` says, in any swarm."""

from contextlib import nullcontext
from datetime import UTC, datetime, timedelta

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from components.members import node_certificates
from components.members.node_certificates import Certificate
from components.remote.ssh import Host, PhoneError, UnreachableError
from tests.support.fake_swarm import SWARM, Engine, Node
from tests.unit.members.test_swarm_init import PROVIDER, SETTINGS, props, swarm  # noqa: F401

pytestmark = pytest.mark.usefixtures("clock")

DOCKERS_DEFAULT = timedelta(days=90)
# The lab's inputs, which are also all that an older release has stored.
INPUTS = {key: value for key, value in props().items() if key != "is_expiry_applied"}


@pytest.fixture
def old(swarm):  # noqa: F811
    swarm.certificate = Certificate(lifetime=DOCKERS_DEFAULT)
    return swarm


def up(state, inputs=INPUTS):
    """Returns the next state."""
    if not PROVIDER.diff(SWARM, state, inputs).changes:
        return state
    return PROVIDER.update(SWARM, state, inputs).outs


def assert_renewed_once(made, state, inputs=INPUTS):
    assert (made.rotations, made.is_rotating) == (1, False)
    assert {"Worker": state["worker_token"], "Manager": state["manager_token"]} == made.tokens
    assert not PROVIDER.diff(SWARM, state, inputs).changes


def test_a_swarm_that_is_taken_over_gets_the_labs_expiry(old):
    assert_renewed_once(old, PROVIDER.create(INPUTS).outs)


def test_a_swarm_of_an_older_release_gets_the_labs_expiry(old, capsys):
    assert_renewed_once(old, up(INPUTS))
    assert "both join tokens change" in capsys.readouterr().out


def test_a_changed_expiry_reaches_the_certificates_that_exist(old):
    longer = INPUTS | {"settings": SETTINGS | {"certificate_expiry": "63072000000000000"}}
    assert_renewed_once(old, up(props(), longer), longer)


def test_certificates_that_last_as_they_should_keep_their_tokens(swarm):  # noqa: F811
    assert not PROVIDER.diff(SWARM, up(INPUTS), INPUTS).changes
    assert (swarm.rotations, swarm.is_rotating) == (0, False)


def test_later_changes_of_the_swarm_read_no_certificate(old, monkeypatch):
    state = up(INPUTS)
    monkeypatch.delattr(node_certificates, "read")
    assert up(state, INPUTS | {"token_epoch": 1})["is_expiry_applied"]


@pytest.mark.parametrize("off", ["c", "w"])
def test_the_renewal_waits_for_an_up_at_which_all_phones_are_on(old, capsys, off):
    old.nodes["w"] = Node(hostname="w1", labels={"cloudlet.phone": "w1"})
    old.nodes[off].on = False
    state = up(INPUTS)
    assert (old.rotations, old.is_rotating) == (0, False)
    assert f"cannot be renewed now: {old.nodes[off].name} is not ready" in capsys.readouterr().out
    old.nodes[off].on = True
    assert_renewed_once(old, up(state))


@pytest.mark.parametrize("is_off", [True, False], ids=["just switched off", "old SSH settings"])
def test_swarm_decides_whether_a_phone_without_an_answer_is_off(old, monkeypatch, clock, is_off):
    def read(host):
        if host.name == "m3":
            raise UnreachableError("m3 does not answer")
        return old.read_certificate(host)

    monkeypatch.setattr(node_certificates, "read", read)
    clock.on_sleep = lambda: setattr(old.nodes["c"], "on", not is_off)
    assert up(INPUTS)["is_expiry_applied"] != is_off
    assert (old.rotations, old.is_rotating) == (int(not is_off), False)


def test_unreadable_certificates_do_not_count_as_right(old, monkeypatch, capsys):
    def read(host):
        raise PhoneError(f"{host.name}: Docker does not answer")

    monkeypatch.setattr(node_certificates, "read", read)
    assert PROVIDER.diff(SWARM, up(INPUTS), INPUTS).changes
    assert "m1: Docker does not answer" in capsys.readouterr().out


@pytest.mark.parametrize("error", [PhoneError, UnreachableError])
def test_one_unreadable_certificate_is_read_again_by_the_next_up(swarm, monkeypatch, capsys, error):  # noqa: F811
    def read(host):
        if host.name == "m3":
            raise error("m3: no certificate")
        return swarm.read_certificate(host)

    with monkeypatch.context() as patch:
        patch.setattr(node_certificates, "read", read)
        state = up(INPUTS)
    assert not state["is_expiry_applied"]
    assert "m3: no certificate" in capsys.readouterr().out
    assert (up(state)["is_expiry_applied"], swarm.rotations) == (True, 0)


def test_the_up_after_a_kill_records_the_tokens_of_the_same_rotation(old, monkeypatch):
    post = Engine.post

    def die(client, path, body, **query):
        post(client, path, body, **query)
        if old.is_rotating:
            raise SystemExit

    with monkeypatch.context() as patch:
        patch.setattr(Engine, "post", die)
        with pytest.raises(SystemExit):
            up(INPUTS)
    old.nodes["c"].on = False
    state = up(INPUTS)
    assert (old.is_rotating, state["is_expiry_applied"]) == (True, False)
    old.nodes["c"].on = True
    assert_renewed_once(old, up(state))


def test_a_refresh_notices_a_rotation_that_has_not_ended(old):
    old.is_rotating = True
    assert_renewed_once(old, up(PROVIDER.read(SWARM, props()).outs))


@pytest.mark.parametrize("is_external", [True, False])
def test_a_certificate_authority_of_the_user_is_not_replaced(old, capsys, is_external):
    if is_external:
        old.spec["CAConfig"]["ExternalCAs"] = [{"Protocol": "cfssl"}]
    else:
        old.certificate = Certificate(lifetime=DOCKERS_DEFAULT, issuer="CN=Home")
    assert not PROVIDER.diff(SWARM, up(INPUTS), INPUTS).changes
    assert (old.rotations, old.is_rotating) == (0, False)
    assert "a certificate authority of your own" in capsys.readouterr().out


def test_a_lifetime_leaves_out_the_hour_by_which_swarm_backdates(monkeypatch):
    key, issued = ec.generate_private_key(ec.SECP256R1()), datetime(2026, 1, 1, tzinfo=UTC)
    name = x509.Name.from_rfc4514_string("CN=swarm-ca")
    start, end = issued - timedelta(hours=1), issued + DOCKERS_DEFAULT
    made = x509.CertificateBuilder(name, name, key.public_key(), 1, start, end)
    text = made.sign(key, hashes.SHA256()).public_bytes(serialization.Encoding.PEM).decode()
    monkeypatch.setattr(node_certificates, "connect", nullcontext)
    monkeypatch.setattr(node_certificates, "run_script", lambda *_: text)
    host = Host.from_inputs(INPUTS["managers"][0])
    assert node_certificates.read(host) == Certificate(lifetime=DOCKERS_DEFAULT)
    text = ""
    with pytest.raises(PhoneError, match="m1: its Swarm certificate is damaged"):
        node_certificates.read(host)
