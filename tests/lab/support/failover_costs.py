"""What the failover program of a phone takes of its memory and its processor."""

import time

DAEMON = "$(cat /run/cloudlet-failover/.daemon.pid)"
# The connections that stay: ssh on this phone, and the sshd processes that serve other phones.
CONNECTIONS = "$(pgrep -f 'ssh: /run/cloudlet-failove[r]|sshd.*: roo[t]')"


def megabytes_of_memory(lab, phone):
    """All pages of the daemon, because only simulated phones share Python's code with each other.
    The connections share theirs with the phone's sshd."""
    lines = lab.on(
        phone,
        f"""grep ^Rss: /proc/{DAEMON}/smaps_rollup
        for it in {CONNECTIONS}; do grep -s ^Pss_Anon: /proc/$it/smaps_rollup; done; :""",
    )
    return sum(int(line.split()[1]) for line in lines.splitlines()) * 1024 / 1e6


def processor_seconds(lab, phone):
    """With all programs that the daemon and its connections have started."""
    lines = lab.on(phone, f"for it in {DAEMON} {CONNECTIONS}; do cat /proc/$it/stat; done; :")
    times = (line.rpartition(")")[2].split()[11:15] for line in lines.splitlines())
    return sum(int(ticks) for own in times for ticks in own) / 100


def thousandths_of_a_core(lab, phones, seconds):
    before = {it: processor_seconds(lab, it) for it in phones}
    time.sleep(seconds)
    return {it: 1000 * (processor_seconds(lab, it) - before[it]) / seconds for it in phones}
