"""Runs the watchdog's checks on a fake phone, with a clock that each pause moves."""

from __future__ import annotations

import base64
import subprocess
from collections.abc import Generator, Sequence
from contextlib import ExitStack, contextmanager

from components.remote import shell
from tests.support.fake_phone import DAEMON_JSON, FakePhone, calling

WATCHDOG = shell.program("watchdog.sh")
PROBES = "announcements comparison firewall ingress members names networks peers pings table"
# Each fault is a file in $STATE. This phone is 10.0.0.11, and its network has four phones.
# $STATE/version has Docker's version, and a file `changed_*` stands for a Docker that differs from
# all known ones.
_DOCKER = """
[ "$1" != --version ] || exec touch $STATE/started
[ ! -e $STATE/hung ] || exit 124
[ -e $STATE/new_task ] && task=web_db.1.new || task=web_db.1.t
case $* in
*Server.Version*) cat $STATE/version ;;
'network ls'*) echo abcdefghijkl ;;
'container inspect'*)
	[ ! -e $STATE/restarted ] || read -r start <$STATE/restarted
	for id; do
		case $id in c?) echo "$id ${STATE%/*}/root/run/docker/netns/task_$id$start" ;; esac
	done ;;
*NodeAddr*) printf '%s\\n' 10.0.0.11 10.0.0.11:2377 10.0.0.12:2377 ;;
*ControlAvailable*) [ -e $STATE/managers ] && echo true || echo false ;;
'node ls'*) tr ' ' '\\n' <$STATE/managers ;;
ps*) ! rm $STATE/ps_fails 2>/dev/null || exit 124 ;;
esac
case $* in
ps*health=starting*) [ ! -e $STATE/starting ] || echo 1f2e ;;
ps*health=healthy*) [ -e $STATE/starting ] || echo $task ;;
'network inspect'*)
	case $* in *--verbose*) ! rm $STATE/inspect_fails 2>/dev/null || exit 124 ;; esac
	for id in abcdefghij quietquiet; do
		case "$* " in *" $id"*) ;; *) continue ;; esac
		printf "$id %s\\n" "network ${id}kl web" 'peer 10.0.0.12' 'peer unknown'
		echo $id address 10.20.1.2/24
		[ -e $STATE/two_phones ] || printf "$id peer %s\\n" 10.0.0.13 10.0.0.14
		[ ! -e $STATE/many_phones ] || printf "$id peer 10.0.0.%s\\n" $(seq 15 40)
		[ ! -e $STATE/joined ] || printf "$id peer 10.0.1.%s\\n" $(cat $STATE/joined)
		[ -e $STATE/dropped_itself ] || echo $id peer 10.0.0.11
		[ $id = quietquiet ] || [ ! -e $STATE/new_task ] || echo $id address 10.20.1.4/24
		[ $id = quietquiet ] || printf "$id endpoint %s\\n" "e1 $task" 'e2 web-endpoint'
		[ $id != quietquiet ] || continue
		echo $id container lb-web
		[ -e $STATE/no_task ] || echo $id container c1
		[ ! -e $STATE/second_task ] || echo $id container c2
		case $* in *--verbose*) echo $id name web_db ;; *) continue ;; esac
		ls $STATE | grep -qxE 'starting|unannounced' || echo $id announced e1
	done ;;
esac
"""
_BUSYBOX = """
case $* in
*netns/*-*' neigh') [ -e "${2#-n}" ] || exit 1 ;;
*lb_*nslookup*) ! grep -qE '^29\\.(9|10)\\.' $STATE/version || exit 1 ;;
*task_c1*nslookup*) [ ! -e $STATE/task_has_firewall ] || exit 1 ;;
*ingress_sbox*ping*10.20.*) [ ! -e $STATE/changed_balancer ] || exit 1 ;;
esac
unknown="** server can't find web_db.: NXDOMAIN"
case $* in
*task_c1*nslookup*) [ ! -e $STATE/task_ends ] || { rm "${2#-n}"; echo "$unknown"; exit 1; } ;;
esac
case $* in
*' neigh') [ -e $STATE/no_link ] || printf '10.20.1.%s dev vxlan0 PERMANENT\\n' 3 9 ;;
*ping*unknown) exit 1 ;;
*ping*10.20.1.3) ! ls $STATE | grep -qxE 'no_link|no_route|one_task_lost' ;;
*ping*10.20.1.9) [ ! -e $STATE/leftover ] && [ ! -e $STATE/no_route ] ;;
*ping*10.0.0.12) [ ! -e $STATE/split ] ;;
*ping*10.0.0.40) [ ! -e $STATE/last_is_split ] ;;
*ping*1010.*) exit 1 ;;
*nslookup*)
	case $* in *-timeout=3\\ *) [ ! -e $STATE/slow ] || exit 1 ;; esac
	[ -e $STATE/no_name ] && echo "$unknown" || echo 'Name: web_db' ;;
arping*) [ ! -e $STATE/locked ] || echo 'Unicast reply from 198.51.100.1' ;;
esac
"""
_WGET = """
[ ! -e $STATE/hung ] || { echo "$*" >>$STATE/unanswered; exit 4; }
case $* in *overlay_peer_table*) [ ! -e $STATE/hangs_in_probe ] || touch $STATE/hung ;; esac
case $* in *overlay_peer_table*) [ ! -e $STATE/stopped_in_probe ] || rm $STATE/docker.on ;; esac
case $* in
*clusterpeers)
	[ ! -e $STATE/changed_members ] || exit 8
	echo '0) a -> 10.0.0.11'
	[ -e $STATE/alone ] || echo '1) b -> 10.0.0.12' ;;
*overlay_peer_table*unsafe*) cat $STATE/raw_table ;;
*overlay_peer_table*) [ -e $STATE/changed_table ] || cat $STATE/table ;;
*gettable*)
	[ ! -e $STATE/changed_entries ] || exit 8
	echo '0) k:`10.0.0.11` -> v:`,` owner:`1e`'
	cat $STATE/others 2>/dev/null ;;
*leavenetwork*) [ ! -e $STATE/exchange_helps ] || rm $STATE/no_name ;;
esac
"""
# The loop's pause moves the clock, and ends the loop. `faults` may change the phone before a check.
_DRIVER = """
clock=1000 just_restarted=no
next_check() {{ clock=$((clock + $1)); {faults}; [ $clock -le {end} ]; }}
sleep() {{
	case $1:$just_restarted in
	300:*) return 1 ;;
	1:*) ;;
	*:yes) just_restarted=no ;;
	*) next_check "$1" ;;
	esac
}}
seconds_up() {{
	late=0
	if [ -e $STATE/slow ] && rm $STATE/started 2>/dev/null; then late=3; fi
	echo $((clock + late))
}}
date() {{ echo $clock; }}
kill() {{ :; }}
service_do() {{ [ -e $STATE/docker.on ]; }}
docker_restart() {{ {restart}; }}
docker_is_back_in_swarm() {{ just_restarted=yes; }}
keep_repairing
"""


def _peer_tables(version: str, addresses: Sequence[str]) -> dict[str, str]:
    """The network's tasks as Docker's diagnostic port prints them, with `unsafe` and without."""
    tables = {"table": "", "raw_table": ""}
    for at, address in enumerate(addresses):
        record = f"\n{len(address) + 3:c}{address}/24\x12\x1102:42:0a:14:01:03\x1a\t10.0.0.12"
        escaped = record.encode("unicode_escape").decode()
        raw = f'"{escaped}"' if version.startswith("29.10.") else f"`{record}`"
        encoded = f"`{base64.b64encode(record.encode()).decode()}`"
        for name, value in (("table", encoded), ("raw_table", raw)):
            tables[name] += f"{at}) k:`e{at}` -> v:{value} owner:`1f`\n"
    return tables


def restarts(
    phone: FakePhone,
    *files: str,
    seconds: int = 130,
    faults: str = ":",
    restart: str = ":",
    prelude: str = "",
    version: str = "26.1.5",
    proven: bool = True,
    addresses: Sequence[str] = ("10.20.1.2", "10.20.1.3"),
    namespaces: Sequence[str] = (),
    **texts: str,
) -> dict[int, str]:
    """The reasons of the restarts in so many seconds, by their time. With ``proven``, all probes
    have succeeded before. ``namespaces`` replaces the network's own and its load balancer's."""
    phone.write(DAEMON_JSON, '{"network-diagnostic-port": 7945}')
    network = "overlay/0-abcdefghijkl" if version.startswith("29.10.") else "1-abcdefghij"
    for file in (*(namespaces or (network, "lb_abcdefghi")), "task_c1", "task_c2"):
        phone.write(f"run/docker/netns/{file}", "")
    if proven:
        phone.write("var/lib/cloudlet/probes", f"{version} {PROBES}\n")
    texts |= _peer_tables(version, addresses) | {"version": f"{version}\n"}
    phone.write("var/lib/cloudlet/repairs", "")
    for name, body in {"docker": _DOCKER, "busybox": _BUSYBOX, "wget": _WGET, "logger": ""}.items():
        phone.program(name, body)
    for file, text in (dict.fromkeys(("docker.on", *files), "") | texts).items():
        (phone.state / file).write_text(text)
    driver = _DRIVER.format(end=1000 + seconds, faults=faults, restart=restart)
    done = phone.sh(f"STATE={phone.state}\n{prelude}\n{phone.text(calling(WATCHDOG, driver))}")
    assert not done.stderr
    lines = shell.parse_facts(phone.read("var/lib/cloudlet/repairs"))
    return {int(key.removeprefix("repair_")) - 1000: why for key, why in lines.items()}


@contextmanager
def running_daemons(phone: FakePhone) -> Generator[None]:
    """Starts idle processes with the names of Docker's daemons. ``$STATE/NAME.pid`` has each id."""
    phone.program("pidof", 'cat "$STATE/$1.pid"\n')
    with ExitStack() as processes:
        for name in ("dockerd", "containerd"):
            program = phone.root.parent / name
            program.symlink_to("/bin/dash")
            process = processes.enter_context(subprocess.Popen([program], stdin=subprocess.PIPE))
            processes.callback(process.kill)
            (phone.state / f"{name}.pid").write_text(f"{process.pid}\n")
        yield
