"""A home whose router is replaced, as in the recipe of docs/guides/lab.md.

Commands reach each phone at its address, so an old address in the state reaches nothing.
"""

import yaml

from cloudlet.simulator import commands, router
from cloudlet.simulator.field import WifiNetwork
from tests.support.lab import own_name, small_swarm
from tests.support.lab.harness import NAME, LabNames, cloudlet, wait_for
from tests.support.lab.https import ASK_BY_MDNS

NAMES = LabNames(name=NAME)
PAGE = "page-home.local"
SSID, PASSWORD = "new-router", "printed-on-its-back"
DATABASE = """
services:
  postgres:
    image: postgres:14-alpine
    environment: {POSTGRES_PASSWORD: x}
    volumes: ["data:/var/lib/postgresql/data"]
volumes: {data: {}}
"""


def start(lab, roles, database, **settings):
    """A lab with PostgreSQL and a page under a name. ``database`` has settings of that stack."""
    own_name.give(lab, "home")
    phones = {
        phone: {"address": NAMES.phone_named(phone).address, "role": role}
        for phone, role in roles.items()
    }
    (lab.folder / "db.yml").write_text(DATABASE)
    (lab.folder / "page.yml").write_text(small_swarm.PAGE_IN_VOLUME)
    stacks = {
        "db": {"file": str(lab.folder / "db.yml"), **database},
        "site": {"file": str(lab.folder / "page.yml")},
    }
    names = {"page": "site_page"}
    lab.configure(
        phones=phones,
        stacks=stacks,
        names=names,
        entryAddress=None,
        lock=str(lab.folder / "lock.yml"),
        **settings,
    )
    lab.lab_up()
    lab.operations("up").ok()
    lab.on("phone-1", "curl -fsS -o /root/root.crt http://127.0.0.1/root.crt")


def address_of_page(lab):
    """As phone-1 finds it by mDNS; empty without an answer."""
    return lab.on("phone-1", f"python3 -c '{ASK_BY_MDNS}' 224.0.0.251 {PAGE} || true").strip()


def assert_the_name_leads_to_the_page(lab, address):
    """For a visitor who still has the root certificate from before."""
    assert wait_for(lambda: address_of_page(lab) == address, 30), address_of_page(lab)
    get = f"curl -fsS --cacert /root/root.crt --resolve {PAGE}:443:{address} https://{PAGE}/"
    assert lab.on("phone-1", get) == "hello\n"


def sql(lab, statement):
    """Waits until PostgreSQL runs on some phone, and returns its answer."""
    # By TCP, because the server of the first start listens only on its socket.
    psql = "psql -h 127.0.0.1 -U postgres -Atc"
    inside = f"docker exec -e PGPASSWORD=x $(docker ps -q -f name=db_postgres) {psql}"

    def home():
        ask = f"{inside} 'select 1' 2>/dev/null || true"
        return next((phone for phone in lab.phones if lab.on(phone, ask)), None)

    assert wait_for(home, 120, pause=2)
    return lab.on(home(), f"{inside} '{statement}'").strip()


def new_address(phone):
    return NAMES.behind_new_router(NAMES.phone_named(phone).address)


def replace_router(lab):
    """A new subnet, wifi name and password at once. Also edits the lab's file."""
    with commands.locked(NAMES) as lifecycle:
        router.replace(lifecycle, "cloudlet", WifiNetwork(ssid=SSID, password=PASSWORD))
    file = yaml.safe_load(lab.config.read_text())
    file["config"]["cloudlet:wifi"]["ssid"] = SSID
    if floating := file["config"].get("cloudlet:floatingAddress"):
        file["config"]["cloudlet:floatingAddress"] = NAMES.behind_new_router(floating)
    lab.config.write_text(yaml.safe_dump(file, sort_keys=False))
    lab.pulumi("config", "set", "--secret", "cloudlet:wifiPassword", PASSWORD).ok()


def adopt(lab, phone):
    lab.lab("usb", "plug", phone).ok()
    on_computer = cloudlet("lab", "--name", NAME, "usb", "run", *lab.command("adopt", phone))
    printed = lab._run(on_computer).ok().output
    lab.lab("usb", "pull", phone).ok()
    assert lab.value("phones")[phone]["address"] == new_address(phone), printed
    return printed


def assert_all_are_members_at_their_new_addresses(lab):
    members = small_swarm.members(lab)
    assert [" ready " in members[phone] for phone in lab.phones] == [True] * len(members)
    for phone in lab.phones:
        assert small_swarm.advertised(lab, phone) == new_address(phone)
        # A second network of a name would be one of the old swarm.
        networks = lab.on(phone, "docker network ls --format {{.Name}}").split()
        assert len(networks) == len({*networks}), networks
