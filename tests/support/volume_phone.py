"""A fake phone with Docker's volumes, on which ``on_phones.run`` runs the real scripts."""

from contextlib import nullcontext

from components.remote.ssh import Host, PhoneError
from components.storage.downgrades import image_records
from components.storage.volumes import inventory, on_phones
from tests.support.fake_phone import FakePhone

VOLUMES = "var/lib/docker/volumes"
HOST = Host(name="phone-1", host="127.0.0.1", port=1, user="u", key_file="none")
DOCKER = """
folder=${STATE%/*}/root/var/lib/docker/volumes
for name; do :; done
case $* in
"volume inspect"*Labels*) echo app ;;
"volume inspect"*Options*) cat "$STATE/options" 2>/dev/null || echo 'map[]' ;;
"volume inspect"*) [ -d "$folder/$name" ] && echo "$folder/$name/_data" ;;
"volume create"*) mkdir -p "$folder/$name/_data" ;;
"volume rm"*) rm -r "$folder/$name" ;;
info*) echo "${folder%/*}" ;;
ps*.moved-*) ;;
ps*) cat "$STATE/users" 2>/dev/null || true ;;
esac
"""
# Each set-aside copy gets a new name, without a wait for the next second.
_DATE = 'echo >>"$STATE/ticks"; wc -l <"$STATE/ticks"'


def with_volumes(phone: FakePhone, monkeypatch) -> FakePhone:
    for name, body in {"docker": DOCKER, "sync": "", "date": _DATE}.items():
        phone.program(name, body)
    phone.write("run/nothing", "")

    def run(_host, script, *arguments, seconds=0, settings=None):
        done = phone.run(script, *arguments, settings=settings)
        if done.returncode:
            raise PhoneError(done.stderr)
        return done.stdout

    monkeypatch.setattr(on_phones, "run", run)
    monkeypatch.setattr(image_records, "connect", nullcontext)
    monkeypatch.setattr(image_records, "run_script", run)
    return phone


def listed(phone: FakePhone):
    """The complete copies by Docker's name, as each command finds them."""
    found = inventory.parse(HOST.name, phone.succeeds("inventory.sh", "0"), {})
    return {copy.name or copy.volume: copy for copy in found.copies}
