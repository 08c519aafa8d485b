"""Runs the watchdog's checks on a fake phone, with a clock that each pause moves."""

from __future__ import annotations

import subprocess
from collections.abc import Generator
from contextlib import ExitStack, contextmanager

from components.remote import shell
from tests.support.fake_phone import DAEMON_JSON, FakePhone, calling

WATCHDOG = shell.program("watchdog.sh")
# Each fault is a file in $STATE. This phone is 10.0.0.11, and its network has four phones.
_DOCKER = """
[ "$1" != --version ] || exec touch $STATE/started
[ ! -e $STATE/hung ] || exit 124
[ -e $STATE/new_task ] && task=web_db.1.new || task=web_db.1.t
case $* in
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
		case "$* " in *" $id "*) ;; *) continue ;; esac
		printf "$id %s\\n" "network ${id}kl web" 'peer 10.0.0.12' 'peer unknown' 'address 10.20.1.2'
		[ -e $STATE/two_phones ] || printf "$id peer %s\\n" 10.0.0.13 10.0.0.14
		[ ! -e $STATE/many_phones ] || printf "$id peer 10.0.0.%s\\n" $(seq 15 40)
		[ ! -e $STATE/joined ] || printf "$id peer 10.0.1.%s\\n" $(cat $STATE/joined)
		[ -e $STATE/dropped_itself ] || echo $id peer 10.0.0.11
		[ $id = quietquiet ] || [ ! -e $STATE/new_task ] || echo $id address 10.20.1.4
		[ $id = quietquiet ] || printf "$id endpoint %s\\n" "e1 $task" 'e2 web-endpoint'
		case $* in *--verbose*) echo $id name web_db ;; *) continue ;; esac
		ls $STATE | grep -qxE 'starting|unannounced' || echo $id announced e1
	done ;;
esac
"""
_BUSYBOX = """
case $* in
*' neigh') [ -e $STATE/no_link ] || printf '10.20.1.%s dev vxlan0 PERMANENT\\n' 3 9 ;;
*ping*unknown) exit 1 ;;
*ping*10.20.1.3) ! ls $STATE | grep -qxE 'no_link|no_route|one_task_lost' ;;
*ping*10.20.1.9) [ ! -e $STATE/leftover ] && [ ! -e $STATE/no_route ] ;;
*ping*10.0.0.12) [ ! -e $STATE/split ] ;;
*ping*10.0.0.40) [ ! -e $STATE/last_is_split ] ;;
*nslookup*-timeout=3\\ *) [ -e $STATE/slow ] || [ -e $STATE/no_name ] || echo 'Name: web_db' ;;
*nslookup*) [ -e $STATE/no_name ] || echo 'Name: web_db' ;;
arping*) [ ! -e $STATE/locked ] || echo 'Unicast reply from 198.51.100.1' ;;
esac
"""
_WGET = """
[ ! -e $STATE/hung ] || { echo "$*" >>$STATE/unanswered; exit 4; }
case $* in *overlay_peer_table*) [ ! -e $STATE/hangs_in_probe ] || touch $STATE/hung ;; esac
case $* in *overlay_peer_table*) [ ! -e $STATE/stopped_in_probe ] || rm $STATE/docker.on ;; esac
case $* in
*clusterpeers) echo '0) a -> 10.0.0.11'; [ -e $STATE/alone ] || echo '1) b -> 10.0.0.12' ;;
*overlay_peer_table*) printf 'k:`e1` -> v:`\\n\\01410.20.1.3/24\\022\\02102:42\\t10.0.0.12`\\n' ;;
*gettable*) cat $STATE/others 2>/dev/null ;;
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


def restarts(
    phone: FakePhone,
    *files: str,
    seconds: int = 130,
    faults: str = ":",
    restart: str = ":",
    prelude: str = "",
    **texts: str,
) -> dict[int, str]:
    """The reasons of the restarts in so many seconds, by their time."""
    phone.write(DAEMON_JSON, '{"network-diagnostic-port": 7945}')
    for file in ("netns/1-abcdefghij", "netns/lb_abcdefghi"):
        phone.write(f"run/docker/{file}", "")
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
