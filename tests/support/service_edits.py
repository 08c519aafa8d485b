"""Each key of a service in a compose file, with a place for a value. For the tests of plans."""

from string import ascii_lowercase, digits

from hypothesis import strategies as st

WORD = st.text(ascii_lowercase + digits, min_size=3, max_size=12).map("q{}".format)
# Without a dollar, which a compose file reads itself. A plan quotes and escapes the others.
TEXT = st.text(
    st.characters(categories=("L", "N", "P", "S"), exclude_characters="$'\"{}="),
    min_size=1,
    max_size=30,
).map("q{}".format)
PATH = WORD.map("/{}".format)
COUNT = st.integers(2, 999).map(str)
PORT = st.integers(1025, 2000).map(str)
ADDRESS = st.integers(1, 254).map("192.0.2.{}".format)
DURATION = st.sampled_from(["250ms", "7s", "45s", "2m", "1m30s", "3h"])
SIZE = st.sampled_from(["7M", "128M", "160M", "1G", "1536M"])
CPUS = st.sampled_from(["0.25", "0.5", "1.5", "2"])
MODE = st.sampled_from(["0400", "0440", "0700"])


def one_of(*words):
    return st.sampled_from(words)


SWITCH = one_of("true", "false")
# A key that is false is not set, and its plan says `none`.
FLAG = one_of("true", None)
_POLICY = {
    "parallelism": COUNT,
    "delay": DURATION,
    "failure_action": one_of("continue", "pause"),
    "monitor": DURATION,
    "max_failure_ratio": one_of("0.1", "0.25"),
    "order": one_of("stop-first", "start-first"),
}
# The YAML of a service, in which @ stands for the value.
KEYS = {
    "image: web:@": WORD,
    "entrypoint: [sh, @]": TEXT,
    "command: [serve, @]": TEXT,
    "environment: {NAME: @}": TEXT,
    "labels: {note: @}": TEXT,
    "hostname: @": WORD,
    "user: @": WORD,
    "group_add: [@]": WORD,
    "working_dir: @": PATH,
    "stop_signal: @": one_of("SIGINT", "SIGQUIT"),
    "stop_grace_period: @": DURATION,
    "init: @": SWITCH,
    "tty: @": FLAG,
    "stdin_open: @": FLAG,
    "read_only: @": FLAG,
    "security_opt: [no-new-privileges=@]": FLAG,
    "cap_add: [@]": one_of("CAP_NET_ADMIN", "CAP_SYS_NICE"),
    "cap_drop: [@]": one_of("CAP_NET_RAW", "CAP_CHOWN"),
    "sysctls: {net.core.somaxconn: @}": COUNT,
    "ulimits: {nofile: {soft: @, hard: 1000}}": COUNT,
    "ulimits: {nproc: {soft: 1, hard: @}}": COUNT,
    "oom_score_adj: @": COUNT,
    "dns: [@]": ADDRESS,
    "dns_search: [@]": WORD,
    "dns_opt: [@]": one_of("use-vc", "ndots:2"),
    "extra_hosts: {gate: @}": ADDRESS,
    "isolation: @": one_of("default", "process"),
    "healthcheck: {test: [CMD, @]}": TEXT,
    "healthcheck: {test: [CMD, x], retries: @}": COUNT,
    **{
        f"healthcheck: {{test: [CMD, x], {key}: @}}": DURATION
        for key in ("interval", "timeout", "start_period")
    },
    "healthcheck: {test: [CMD, x], start_period: 9h, start_interval: @}": DURATION,
    "volumes: [{type: bind, source: @, target: /in}]": PATH,
    "volumes: [{type: volume, source: one, target: @}]": PATH,
    "volumes: [{type: volume, source: @, target: /data}]": one_of("one", "two"),
    "volumes: ['one:/data:@']": one_of("ro", "nocopy"),
    "volumes: [{type: bind, source: /a, target: /b, bind: {propagation: @}}]": one_of(
        "rshared", "rslave"
    ),
    "volumes: [{type: volume, source: one, target: /c, volume: {subpath: @}}]": WORD,
    "volumes: [{type: tmpfs, target: /tmp, tmpfs: {size: @}}]": one_of("1000", "2000"),
    "volumes: [{type: tmpfs, target: /run, tmpfs: {mode: @}}]": MODE,
    "volumes: ['@:/share']": one_of("nfs", "cifs"),
    "networks: [@]": one_of("one", "two"),
    "networks: {one: {aliases: [@]}}": WORD,
    "networks: {one: {driver_opts: {mtu: @}}}": COUNT,
    "ports: [{target: @, published: 80}]": PORT,
    "ports: [{target: 80, published: @}]": PORT,
    "ports: [{target: 53, published: 53, protocol: @}]": one_of("udp", "sctp"),
    "ports: [{target: 81, published: 81, mode: @}]": one_of("host", None),
    **{
        f"{kind}: [{{{entry}}}]": values
        for kind in ("secrets", "configs")
        for entry, values in {
            "source: @, target: /file": one_of("one", "two"),
            "source: one, target: @": PATH,
            "source: one, uid: '@'": COUNT,
            "source: one, gid: '@'": COUNT,
            "source: one, mode: @": MODE,
        }.items()
    },
    "logging: {driver: @}": one_of("local", "journald"),
    "logging: {driver: local, options: {tag: @}}": TEXT,
    "depends_on: [@]": one_of("one", "two"),
    "deploy: {mode: @}": one_of("replicated", "global"),
    "deploy: {replicas: @}": COUNT,
    "deploy: {labels: {note: @}}": TEXT,
    "deploy: {endpoint_mode: @}": one_of("vip", "dnsrr"),
    **{
        f"deploy: {{{policy}: {{{key}: @}}}}": values
        for policy in ("update_config", "rollback_config")
        for key, values in _POLICY.items()
    },
    "deploy: {restart_policy: {condition: @}}": one_of("any", "on-failure", "none"),
    "deploy: {restart_policy: {delay: @}}": DURATION,
    "deploy: {restart_policy: {max_attempts: @}}": COUNT,
    "deploy: {restart_policy: {window: @}}": DURATION,
    **{
        f"deploy: {{resources: {{{section}: {{{key}: @}}}}}}": values
        for section in ("limits", "reservations")
        for key, values in {"memory": SIZE, "cpus": CPUS}.items()
    },
    "deploy: {resources: {limits: {pids: @}}}": COUNT,
    "deploy: {resources: {reservations: {generic_resources: "
    "[{discrete_resource_spec: {kind: gpu, value: @}}]}}}": COUNT,
    "deploy: {placement: {constraints: ['node.labels.room == @']}}": WORD,
    "deploy: {placement: {preferences: [{spread: node.labels.@}]}}": WORD,
    "deploy: {placement: {max_replicas_per_node: @}}": COUNT,
}
# What the keys refer to.
AROUND = """
  one: {image: one}
  two: {image: two}
volumes:
  one:
  two:
  nfs: {driver: local, driver_opts: {type: nfs, device: ":/a", o: addr=192.0.2.1}, labels: {a: b}}
  cifs: {driver: cifs}
networks: {one: {}, two: {}}
secrets: {one: {file: one}, two: {file: two}}
configs: {one: {file: one}, two: {file: two}}
"""
