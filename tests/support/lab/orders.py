"""Orders in a database, as data that a backup must bring back."""

from tests.support.lab.harness import Lab, wait_for

CUSTOMER = "3fa85f64-5717-4562-b3fc-2c963f66afa6"
DATABASE = "db_data"
# The phone with the label `storage`.
STORAGE = "phone-2"
# As in the shop's stack.
BACKUP_COMMAND = (
    "pg_basebackup --username=postgres --pgdata=- --format=tar --wal-method=fetch --checkpoint=fast"
)
POSTGRES = {
    "image": "postgres:14-alpine",
    "environment": {"POSTGRES_PASSWORD": "x"},
    "volumes": ["data:/var/lib/postgresql/data"],
    "deploy": {
        "labels": {"cloudlet.backup.data": BACKUP_COMMAND},
        "placement": {"constraints": ["node.labels.storage == true"]},
        "update_config": {"monitor": "1s"},
    },
}
CONTAINER = "$(docker ps -q -f name=db_postgres)"


def _query(lab: Lab, phone: str, statements: str) -> str:
    """Waits until the server has started, because the service has no health check."""
    ready = f"docker exec {CONTAINER} pg_isready -h 127.0.0.1 || true"
    assert wait_for(lambda: "accepting" in lab.on(phone, ready), 120, pause=1)
    psql = f"docker exec -i {CONTAINER} psql -U postgres -Atq -v ON_ERROR_STOP=1"
    return lab.on(phone, f"{psql} <<'END'\n{statements}\nEND\n").strip()


def order(lab: Lab, count: int, phone: str = STORAGE) -> None:
    table = "CREATE TABLE IF NOT EXISTS orders (id uuid, customer text)"
    rows = f"SELECT gen_random_uuid(), '{CUSTOMER}' FROM generate_series(1, {count})"
    _query(lab, phone, f"{table}; INSERT INTO orders {rows};")


def orders(lab: Lab, phone: str = STORAGE) -> set[str]:
    """Returns the ids of all orders."""
    return set(_query(lab, phone, "SELECT id FROM orders").split())
