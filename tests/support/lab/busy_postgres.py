"""PostgreSQL with a client that keeps writing, as the service of a stack with marker files."""

from tests.support.lab import marker_stack, protected_stack
from tests.support.lab.marker_stack import in_service, serving, until

# The container outlives a crash of the server, and so does the list of acknowledged rows. That list
# is outside the volumes, which may be full.
_SERVE_AND_WRITE = """while :; do docker-entrypoint.sh postgres; sleep 1; done &
while sleep 0.5; do
    PGPASSWORD=x psql -qAt -h 127.0.0.1 -U postgres \
        -c 'create table if not exists writes (id uuid primary key default gen_random_uuid())' \
        -c 'insert into writes default values returning id' >>/tmp/acknowledged 2>/dev/null
done"""


def service(*constraints):
    return marker_stack.service(*constraints) | {
        "image": "postgres:14-alpine",
        "command": ["sh", "-c", _SERVE_AND_WRITE],
        # The shell does not end at the image's SIGINT.
        "stop_signal": "SIGTERM",
        "environment": {"POSTGRES_PASSWORD": "x"},
        "volumes": ["data:/data", "postgres:/var/lib/postgresql/data"],
    }


def await_write(lab, stack):
    """Waits for a new row. Returns all rows that the running container has acknowledged."""

    def acknowledged():
        return set(in_service(lab, "cat /tmp/acknowledged; :", stack).split())

    before = acknowledged()
    until(lab, lambda: acknowledged() > before, stack=stack)
    return acknowledged()


def assert_intact(lab, stack, rows):
    """The database accepts writes, has these rows, and passes its own check."""
    await_write(lab, stack)
    stored = in_service(lab, 'psql -At -U postgres -c "select id from writes"', stack)
    assert rows - {*stored.split()} == set()
    (phone,) = serving(lab, stack)
    checked = protected_stack.in_task(lab, phone, "db", protected_stack.CHECKS["postgres"], stack)
    assert checked.split()[-1] == "ok", checked
