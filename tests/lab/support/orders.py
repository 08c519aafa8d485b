"""Orders in the shop's database, as data that a backup must bring back."""

from tests.lab.support.harness import Lab, coffee, http

CUSTOMER = "3fa85f64-5717-4562-b3fc-2c963f66afa6"
DATABASE = "go_coffee_postgres"
ORDERS = "SELECT count(*), md5(string_agg(id::text, ',' ORDER BY id)) FROM \"order\".orders"


def order(count: int) -> None:
    for _ in range(count):
        assert http(5000, "/v1/api/orders", coffee(CUSTOMER))[0] == 200


def orders(lab: Lab, phone: str = "phone-4") -> str:
    """How many orders the database has, and a checksum of them; empty while it does not answer."""
    ask = f"docker exec -i $(docker ps -q -f name={DATABASE}) psql -U postgres -At"
    return lab.on(phone, f"{ask} <<'END' 2>/dev/null || true\n{ORDERS}\nEND\n").strip()
