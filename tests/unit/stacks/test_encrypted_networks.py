"""The plan refuses an encrypted overlay network on a kernel that cannot encrypt one."""

import gzip

import pytest

from components import compose
from components.members.docker_host import provider
from components.phone import Phone
from components.phones import survey
from components.stack import Stack, StackArgs
from components.stacks.compatibility import problems
from components.swarm import Member, Swarm, SwarmArgs
from tests.support import recorder
from tests.support.phone_samples import SETTINGS, phone_args

STACK = """
services:
  web: {image: web, networks: [safe]}
  cache: {image: cache}
networks:
  safe: {driver_opts: {encrypted: ""}}
"""
CAN_ENCRYPT = "XFRM_USER=m INET_ESP=y NETFILTER_XT_MATCH_BPF=m NETFILTER_XT_MATCH_POLICY=m"


def planned(monkeypatch, facts):
    monkeypatch.setitem(recorder.ANSWERS, "Facts", {"facts": {"architecture": "aarch64", **facts}})

    def program():
        member = Member(phone=Phone("one", phone_args("one")), role="manager", labels={})
        swarm = Swarm("swarm", SwarmArgs(members={"one": member}, settings=SETTINGS))
        spec = compose.load(STACK, source="stack.yml", stack="app", variables={}, read=str.encode)
        docker = provider("entry", access=swarm.access, after=swarm)
        Stack("app", StackArgs(spec=spec, swarm=swarm, docker_provider=docker))

    return problems(recorder.run(program)[0].one("app-compatibility").inputs)


def test_only_the_service_on_the_encrypted_network_is_refused(monkeypatch):
    (line,) = planned(monkeypatch, {"can_encrypt": "no"})
    assert line.startswith(
        "stacks.app: services.web: the network safe has the option encrypted, but the kernel of one"
    )


@pytest.mark.parametrize("facts", [{}, {"can_encrypt": "yes"}])
def test_a_kernel_that_can_encrypt_or_does_not_say_passes(monkeypatch, facts):
    assert planned(monkeypatch, facts) == []


def configure(phone, options):
    lines = "".join(f"CONFIG_{option}\n" for option in options.split())
    (phone.root / "proc/config.gz").write_bytes(gzip.compress(lines.encode()))


def test_the_phone_reads_its_kernels_options(phone):
    def fact():
        printed = phone.succeeds("survey.sh", "cloudlet", "facts")
        return survey.parse(printed, asked_at=0, answered_at=0).facts.get("can_encrypt")

    assert fact() is None
    configure(phone, CAN_ENCRYPT)
    assert fact() == "yes"
    configure(phone, "XFRM_USER=m INET_ESP=y NF_CT_NETLINK=m")
    assert fact() == "no"


def test_the_report_has_the_options_and_the_self_test_does_not_fail_without_them(phone):
    configure(phone, f"{CAN_ENCRYPT} NF_CT_NETLINK=m")
    assert f"kernel features: {CAN_ENCRYPT} NF_CT_NETLINK=m" in phone.succeeds("report.sh", "facts")
    assert phone.succeeds("self_test.sh", "encryption") == ""
    configure(phone, "XFRM_USER=m INET_ESP=y")
    assert phone.succeeds("self_test.sh", "encryption") == (
        "the kernel lacks NETFILTER_XT_MATCH_BPF NETFILTER_XT_MATCH_POLICY\n"
    )
