"""Applications for the comparison with ``docker compose up``, each about one behaviour."""

from tests.support.lab.compose_runs import CHECKED, App, ends, stays

HEALTHY = {"condition": "service_healthy"}
DONE = {"condition": "service_completed_successfully"}
READY = "test -e /tmp/ready"
# In an image, cloudlet would not see the variable's name. Node resolves it; BusyBox's httpd cannot.
NEXT_JS = """host=$(env | sed -n s/^HOST.AME=//p)
address=$(grep -w "$host" /etc/hosts | head -1 | cut -f1); serve "${address:-$host}":3000"""
WRITE = "try writes touch /data/new"


def check(test, **more):
    return {"test": test, "interval": "1s", "retries": 3, **more}


QUICK = {
    "own-name": App(
        {
            "web": stays(
                "serve; ask web itself", healthcheck=check(["CMD", "wget", "-qO-", "http://web/"])
            )
        },
        ["reached itself"],
    ),
    "late-start": App(
        {"web": stays("see start; sleep 6; touch /tmp/ready; see up", healthcheck=check(READY))},
        ["start", "up"],
    ),
    "migration": App(
        {
            "migrate": ends("sleep 1; see migrated; touch /data/done", volumes=["data:/data"]),
            "web": stays(
                "try after test -e /data/done", volumes=["data:/data"], depends_on={"migrate": DONE}
            ),
        },
        ["after yes", "migrated"],
        top={"volumes": {"data": {}}},
    ),
    "empty-folder": App(
        {
            "web": stays(
                f"see $(stat -c %u:%g /data) $(ls -A /data); {WRITE}",
                user="1000:1000",
                volumes=["./data:/data"],
            )
        },
        ["1000:1000", "writes yes"],
        files={"data": None},
    ),
    "private-key": App(
        {"web": stays("see $(stat -c '%a %u' /key)", volumes=["./key:/key:ro"], group_add=["44"])},
        ["600 1000"],
        files={"key": ("secret", 0o600)},
    ),
}

HEALTH = {
    "two-minutes": App(
        {
            "web": stays(
                "see start; sleep 120; touch /tmp/ready; see up",
                healthcheck=check(READY, interval="5s", retries=5),
            )
        },
        ["start", "up"],
    ),
    "image-check": App(
        {"web": stays("see start; sleep 15; touch /tmp/ready; see up", image=CHECKED)},
        ["start", "up"],
    ),
    "falls-ill": App(
        {
            "web": stays(
                "see start; touch /tmp/ready; sleep 20; rm /tmp/ready; sleep 15; see alive",
                healthcheck=check(READY),
            )
        },
        ["alive", "start"],
    ),
    "asks-dependent": App(
        {
            "front": stays("serve", healthcheck=check("wget -T 2 -qO- http://back/")),
            "back": stays("serve; ask front front", depends_on=["front"]),
        },
        ["reached front"],
    ),
    "ask-each-other": App(
        {
            "one": stays("serve; ask two two", healthcheck=check("wget -T 2 -qO- http://two/")),
            "two": stays("serve; ask one one", healthcheck=check("wget -T 2 -qO- http://one/")),
        },
        ["reached one", "reached two"],
    ),
    "check-settings": App(
        {
            "web": stays(
                "serve; touch /tmp/ready; see up",
                user="65534",
                working_dir="/tmp",
                environment={"ME": "web"},
                healthcheck=check("test -e ready -a $$(id -u) = 65534 && wget -qO- http://$$ME/"),
            ),
            "next": stays("see next", depends_on={"web": HEALTHY}),
        },
        ["next", "up"],
    ),
}

ORDER = {
    "after-healthy": App(
        {
            "db": stays("sleep 8; serve", healthcheck=check("wget -qO- db", retries=60)),
            "web": stays("try first wget -qO- http://db/", depends_on={"db": HEALTHY}),
        },
        ["first yes"],
    ),
    "sets-up-db": App(
        {
            "db": stays("serve", healthcheck=check("test -e /data/set"), volumes=["./d:/data"]),
            "init": ends(
                "ask db db; touch /data/set", depends_on=["db"], restart="no", volumes=["./d:/data"]
            ),
        },
        ["reached db"],
    ),
    "fails-until-next": App(
        {
            "front": stays("wget -T 2 -qO- http://back/ || exit 1; see up"),
            "back": stays("serve", depends_on=["front"]),
        },
        ["up"],
    ),
    "runs-once": App({"task": ends("see run")}, ["run"]),
    "restart-no": App({"task": ends("sleep 2; see run", restart="no")}, ["run"]),
    "checked-migration": App(
        {
            "migrate": ends("see start; sleep 12; see done", image=CHECKED),
            "web": stays("see web", depends_on={"migrate": DONE}),
        },
        ["done", "start", "web"],
    ),
}

NAMES = {
    "dotted": App(
        {
            "notes.db": stays("serve", networks=["back.end"]),
            "web": stays("ask notes.db db", networks=["back.end"], depends_on=["notes.db"]),
        },
        ["reached db"],
        top={"networks": {"back.end": {}}},
    ),
    "other-names": App(
        {
            "db": stays("serve", hostname="sql", networks={"default": {"aliases": ["store"]}}),
            "web": stays(
                "ask sql hostname; ask store alias; ask linked link; ask $DB container",
                links=["db:linked"],
                environment={"DB": "${COMPOSE_PROJECT_NAME}-db-1"},
            ),
        },
        ["reached alias", "reached container", "reached hostname", "reached link"],
    ),
    "host-gateway": App(
        {
            "db": stays("serve", ports=["${PORT:-7000}:80"]),
            "web": stays(
                "ask host.docker.internal:$PORT port",
                extra_hosts=["host.docker.internal:host-gateway"],
                environment={"PORT": "${PORT:-7000}"},
                deploy={"placement": {"constraints": ["node.role == worker"]}},
            ),
        },
        ["reached port"],
    ),
    "own-address": App(
        {"web": stays('serve "$(hostname -i):3000"; ask web:3000 itself')}, ["reached itself"]
    ),
    "like-next-js": App({"web": stays(f"{NEXT_JS}; ask web:3000 itself")}, ["reached itself"]),
    "published-next-js": App(
        {
            "web": stays(
                f"{NEXT_JS}; ask host.docker.internal:1$PORT itself",
                ports=["1${PORT:-7000}:3000"],
                extra_hosts=["host.docker.internal:host-gateway"],
                environment={"PORT": "${PORT:-7000}"},
            )
        },
        ["reached itself"],
    ),
}

FILES = {
    "image-user": App(
        {"web": stays(WRITE, user="nobody", volumes=["./data:/data"])},
        ["writes yes"],
        files={"data": (None, 0o777)},
    ),
    "over-image-folder": App(
        {"web": stays("try writes touch /var/new", user="1000", volumes=["./data:/var"])},
        ["writes yes"],
        files={"data": None},
    ),
    "open-folder": App(
        {
            "web": stays(
                f"{WRITE}; see $(stat -c %a /data /data/in /data/in/a /data/key /data/run)",
                user="nobody",
                volumes=[
                    {
                        "type": "bind",
                        "source": "./site",
                        "target": "/data",
                        "x-cloudlet-role": "mirror",
                    }
                ],
            )
        },
        ["777 777 666 600 755", "writes yes"],
        files={
            "site": (None, 0o777),
            "site/in": (None, 0o777),
            "site/in/a": ("a", 0o666),
            "site/key": ("k", 0o600),
            "site/run": ("r", 0o755),
        },
    ),
    "empty-file": App(
        {"web": stays("see $(stat -c %a /a); try writes tee /a </proc/uptime", volumes=["./a:/a"])},
        ["600", "writes yes"],
        files={"a": ("", 0o600)},
    ),
    "writable-file": App(
        {"web": stays("try chowns chown 5 /a; try writes touch /a", volumes=["./a:/a:rw"])},
        ["chowns yes", "writes yes"],
        files={"a": "a"},
    ),
    "plain-file": App(
        {"web": stays("see $(cat /a /b); try writes touch /a", volumes=["./a:/a", "./a:/b"])},
        ["a a", "writes yes"],
        files={"a": "a\n"},
        on_lab=["a a", "writes no"],
        documented="To let a service write or chown the file, add `:rw`",
    ),
    "read-only-folder": App(
        {"web": stays(f"see $(cat /data/a); {WRITE}", volumes=["./site:/data:ro"])},
        ["a", "writes no"],
        files={"site/a": "a"},
    ),
    "missing-folder": App(
        {"web": stays("see $(ls /var | wc -l) $(ls /etc/passwd)", volumes=["./etc:/etc"])},
        ["0"],
        on_lab=["0 /etc/passwd"],
        documented="starts with the owner and files that the image has at the target",
    ),
    "bound-volume": App(
        {"web": stays(f"see $(cat /data/a); {WRITE}", volumes=["data:/data"])},
        ["a", "writes yes"],
        files={"data/a": "a"},
        top={
            "volumes": {
                "data": {"driver_opts": {"type": "none", "o": "bind", "device": "${PWD}/data"}}
            }
        },
    ),
}

LIMITS = {
    "soft-limits": App(
        {
            "web": stays("see web", mem_reservation="32g"),
            "db": stays("see db", deploy={"resources": {"reservations": {"memory": "64g"}}}),
        },
        ["db", "web"],
    ),
    "groups": App(
        {
            "web": stays(
                "see $(id -G) $(ulimit -Sn) $(ulimit -Hn)",
                user="5:6",
                group_add=["44", "nogroup"],
                ulimits={"nofile": {"soft": 500, "hard": 900}},
            )
        },
        ["6 44 65534 500 900"],
    ),
}

ALL = QUICK | HEALTH | ORDER | NAMES | FILES | LIMITS


def migrating(version, status=0):
    """A service that waits for its migration, which exits with ``status``."""
    data = ["./data:/data"]
    migrate = ends(f"see migrate {version}; echo step {version}; exit {status}", volumes=data)
    web = stays(f"see web {version}", depends_on={"migrate": DONE}, volumes=data)
    return App({"migrate": migrate, "web": web}, [])
