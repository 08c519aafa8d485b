"""The rules that keep a tunnel's container from the lab's published ports."""

import pytest

from components.remote import shell

PROGRAM = shell.program("confine_tunnels.sh")
# The program ends with Docker's list of events, or at its first pause.
ONE_ROUND = 'sleep() { return 1; }\nwait() { command wait "$1"; exit 0; }\n'
DOCKER = """
case $1 in
ps) cat "$STATE/tunnels" ;;
inspect) shift 3; printf '/netns/%s\\n' "$@" ;;
events)
	until [ -s "$STATE/old" ]; do sleep 0.05; done
	echo new >"$STATE/tunnels"; echo start ;;
esac
"""
IP = """
echo "1: lo    inet 127.0.0.1/8 scope host lo"
echo "2: wlan0    inet 192.168.8.12/24 scope global wlan0"
echo "3: usb0    inet 172.16.42.1/16 scope global usb0"
echo "4: docker_gwbridge    inet 172.18.0.1/16 scope global docker_gwbridge"
case $* in *global*) ;; *) echo "5: cloudlet-wg    inet 192.0.0.8/32 scope link cloudlet-wg" ;; esac
"""


@pytest.fixture
def with_tunnel(phone):
    phone.program("docker", DOCKER)
    phone.program("ip", IP)
    phone.program("nsenter", 'cat >"$STATE/${1##*/}"\n')
    (phone.state / "tunnels").write_text("old\n")
    return phone


def one_round(phone, *addresses):
    phone.sh(ONE_ROUND + phone.text(PROGRAM), *addresses)


@pytest.mark.parametrize("container", ["old", "new"])
def test_a_tunnel_loses_the_way_to_the_lab_and_to_its_own_phone(with_tunnel, container):
    (with_tunnel.state / "docker.on").touch()
    one_round(with_tunnel, "192.168.8.11", "192.168.8.200")
    rules = (with_tunnel.state / container).read_text().splitlines()
    assert [rule.split()[-2] for rule in rules if " ip daddr " in rule] == [
        "192.168.8.11",
        "192.168.8.200",
        "192.168.8.12",
        "172.16.42.1",
        "172.18.0.1/16",
        "192.0.0.8",
    ]


def test_a_stopped_docker_gets_no_request_that_would_start_it(with_tunnel):
    one_round(with_tunnel, "192.168.8.11")
    assert [call for call in with_tunnel.calls() if call[0] == "docker"] == []


@pytest.mark.parametrize(
    "call",
    [
        ("programs.sh", "100", "0", "100"),
        ("restore.sh", "phone-1", "cloudlet", "yes", "yes", "yes"),
    ],
)
def test_the_program_goes_with_the_last_tunnel_and_with_the_lab(phone, call):
    phone.program("nft", "exit 1\n")
    before = phone.files()
    settings = {"CONFINE_TUNNELS": "sleep 1", "CLOSED_TO_TUNNELS": "192.168.8.11 192.168.8.12"}
    phone.succeeds("programs.sh", "100", "0", "100", **settings)
    service = phone.read("etc/init.d/cloudlet-confine-tunnels")
    assert "confine-tunnels 192.168.8.11 192.168.8.12" in service
    phone.succeeds(*call)
    assert phone.files() == before
