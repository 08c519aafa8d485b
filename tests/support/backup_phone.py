"""A fake phone that runs the real scripts of scheduled backups, with the real settings.

Its restic keeps each snapshot as a tar, and each password as a key, in the folder ``servers``. That
also has the clock, and outlives the phone.
The clock is in the past, so that a file with a later time was just written.
"""

import base64
import functools
import hashlib
import io
import os
import tarfile
from types import SimpleNamespace
from unittest.mock import patch

from pydantic import SecretStr

from cloudlet.operations.backup import backup_status, scheduled_restore
from cloudlet.program.inputs import backup_args
from components.config import BackupConfig
from components.remote import shell
from components.remote.ssh import Host, PhoneError
from components.storage.backups import backup_destinations, backup_keys, backup_lineage
from components.storage.backups import scheduled_backups as installer
from components.storage.volumes import on_phones
from tests.support.fake_phone import FakePhone, calling
from tests.support.needed_programs import needed
from tests.support.operations_samples import phone as configured

EVERY = 3600
NAS = "sftp://me@nas/copies"
PLACE = "var/lib/cloudlet/copies"
PHONES = [configured(f"phone-{number}") for number in (1, 2, 3, 4)]
_START = 1_000_000_000
_DOCKER = """
for last; do :; done
folder=${STATE%/*}/root/var/lib/docker/volumes/$last/_data
case $* in
ps*namespace) cat "$STATE/running" ;;
ps*volume=*) grep -x "${last#*=}" "$STATE/running" || true ;;
inspect*Paused*) echo true ;;
inspect*.RW*) sed 's/.*/& &/' "$STATE/running" ;;
inspect*) sed 's/$/ app_web.1.x app/' "$STATE/running" ;;
"volume inspect"*Driver*) echo "local " ;;
"volume inspect"*) [ -d "${folder%/*}" ] && echo "$folder" ;;
esac
"""
_RESTIC = """
folder() { server=${1#*@}; echo "$SERVERS/${server%%[:/]*}/${1##*/}"; }
while [ $# -gt 0 ]; do
	case $1 in
	--repo) here=$(folder "$2"); shift ;;
	--from-repo) there=$(folder "$2"); shift ;;
	--tag) tag=$2; shift ;;
	--host) host=$2; shift ;;
	--password-file) password=$2; shift ;;
	--new-password-file) new=$2; shift ;;
	--target) target=$2; shift ;;
	--delete) deletes=yes ;;
	--parent=*) parent=${1#*=} ;;
	--) shift; break ;;
	--time | --include) shift ;;
	-o | --*password-file | --cache-dir | --retry-lock | --stdin-filename | --pack-size) shift ;;
	-*) ;;
	*) if [ -z "$task" ]; then task=$1; else ids="${ids:+$ids }$1"; fi ;;
	esac
	shift
done
[ ! -e "${here%/*}.off" ] || { echo "ssh: connect to host: Connection refused" >&2; exit 1; }
fatal() { echo "Fatal: $2" >&2; exit "$1"; }
add_key() { printf '%s\\n' "$1" >"$here/keys/$(printf %064d $$)"; }
given=$(cat "$password")
if [ "$task" = init ]; then
	[ ! -d "$here/keys" ] || fatal 1 "repository already contains keys"
	mkdir -p "$here/keys" "$here/snapshots"
	add_key "$given"
	echo sound >"$here/config"
fi
from=$PWD
[ -e "$here/config" ] && cd "$here" || exit 10
for key in keys/* ''; do
	[ -n "$key" ] || fatal 12 "wrong password or no key found"
	[ "$given" != "$(cat "$key")" ] || break
done
read -r config <config
[ "$config" = sound ] || fatal 1 "$config"
# As restic 0.20, which fails if it comes across a damaged snapshot.
load_all() {
	[ ! -e "$1/damaged" ] ||
		fatal 1 "failed to load snapshot abababab: LoadRaw(<snapshot/ab>): invalid data returned"
}
case $task:${ids:-abababab} in
snapshots:abababab | copy:abababab) load_all "${there:-.}" ;;
esac
[ "$task" != copy ] || load_all .
case $task in
list)
	[ "$ids" = snapshots ] || exec ls keys
	ls | sed -n 's/\\.json$//p; s/^damaged$/abababab/p' ;;
key)
	[ ! -e lock ] || fatal 11 "repository is already locked"
	add_key "$(cat "$new")"
	rm "$key" ;;
backup)
	id=$(printf %s%05d "$(date +%s)" $(($$ % 100000)))
	[ -z "$parent" ] || [ -e "$parent.json" ] || fatal 1 "no matching ID found"
	[ $# -gt 0 ] || set -- tar -C "$from/$ids" -c --format=posix --xattrs .
	"$@" >"$id.tar" || exit 1
	: >"snapshots/$(printf %064d "$id")"
	printf '{"time":"%s.5Z","hostname":"%s","tags":["%s"],"id":"%s"}' \\
		"$($BUSYBOX date -ud "@$(date +%s)" +%FT%T)" "$host" "$(echo "$tag" | sed 's/,/","/g')" \\
		"$id" >"$id.json" ;;
restore)
	[ -z "$deletes" ] || find "$target" -mindepth 1 -maxdepth 1 -exec rm -rf {} +
	tar -C "$target" --xattrs -xpf "${ids%:*}.tar" ;;
copy) cp -r "$there"/*.* "$there/snapshots" . ;;
forget) for id in $ids; do rm "$id".*; done ;;
dump) cat "${ids%% *}.tar" ;;
snapshots) grep -hs "$tag" ./${ids:-*}.json || true ;;
esac
"""
# Gives a real restic the same folders.
_REAL_RESTIC = """
[ "$2" != --help ] || exec "$RESTIC" "$@"
for word; do
	shift
	case $word in
	sftp://*)
		server=${word#*@}
		word=$SERVERS/${server%%[:/]*}/${word##*/}
		[ ! -e "${word%/*}.off" ] || { echo "ssh: Connection refused" >&2; exit 1; } ;;
	esac
	set -- "$@" "$word"
done
exec "$RESTIC" "$@"
"""
_SFTP = """
for server; do :; done
server=${server#*@}
server=$SERVERS/${server%:*}
if [ -e "$server.off" ]; then
	read -r why <"$server.off"
	printf 'ssh: %s\\r\\nConnection closed\\r\\n' "${why:-connect to host: Connection refused}" >&2
	exit 255
fi
IFS='"' read -r _ folder _
read -r task old new
case $folder in */*) folder=${folder#*/} ;; *) folder=. ;; esac
cd "$server/$folder" 2>/dev/null || { echo "stat remote: No such file or directory" >&2; exit 1; }
[ ! -e unreadable ] || { echo "remote readdir(\\"$folder\\"): Permission denied" >&2; exit 0; }
case $task in
@ls) ls -1 ;;
@df) [ ! -e "$server.free" ] || printf 'Size Used Avail (root) %%Capacity\\n9 9 %s 9 9%%\\n' \\
	"$(cat "$server.free")" ;;
@rename) [ ! -e "$new" ] && mv "$old" "$new" ;;
esac
"""


@functools.cache
def key_of(repository, password):
    """The restic password of a volume's backups, by the manual's formula."""
    seed = hashlib.scrypt(password.encode(), salt=b"cloudlet", n=2**14, r=8, p=4).hex()
    return hashlib.sha256(f"{repository} {seed}".encode()).hexdigest()


class BackupPhone:
    def __init__(self, folder, servers, name="phone-1", to=(NAS,), keep=2):
        self.fake, self.servers, self.name = FakePhone(folder, "busybox"), servers, name
        self.host = Host(
            name=name, host="127.0.0.1", port=1, user="u", key_file="k", host_key=str(folder)
        )
        self._clock, self._declared, busybox = servers / "clock", set(), needed("busybox")
        if not self._clock.exists():
            servers.mkdir(exist_ok=True)
            self._clock.write_text(str(_START))
        for program, body in {
            "docker": _DOCKER,
            "restic": f"SERVERS={servers} BUSYBOX={busybox}\n{_RESTIC}",
            "sftp": f"SERVERS={servers}\n{_SFTP}",
            "date": f'[ "$1" != -u ] || exec {busybox} date "$@"; cat {self._clock}',
            # A test cannot set the time of a file's last change.
            "stat": f'[ "$2" != %Z ] || {{ shift 2; set -- -c %Y "$@"; }}; {busybox} stat "$@"',
            # BusyBox's leaves a process behind that keeps a pipe open for up to a second.
            "timeout": '[ "$1" != -s ] || shift 2; shift; exec "$@"',
            "sync": "",
        }.items():
            self.fake.program(program, body)
        self.fake.write("run/nothing", "")
        for file in ("status/.keep", "declared"):
            self.fake.write(f"{PLACE}/{file}", "")
        self.configure(to, keep)
        self.runs()

    def prepare_setup(self, restic=""):
        """Lets ``copies_setup.sh`` run. With the path of a ``restic``, the phone uses that one."""
        own = self.fake.place_of("restic").read_text()
        body = f'[ "$2" != --help ] || exec echo --stdin-from-command\n{own}'
        real = f"SERVERS={self.servers} RESTIC={restic}\n{_REAL_RESTIC}"
        self.fake.program("restic", real if restic else body)
        self.fake.program("ssh", "")

    def configure(self, to, keep=2):
        """Gives the phone the lab's password itself, as releases up to 0.11 did."""
        backup = BackupConfig(
            every=EVERY,
            keep=keep,
            phones=tuple(it for it in to if ":" not in it),
            addresses=tuple(it for it in to if ":" in it),
            password=SecretStr("secret"),
        )
        lab = SimpleNamespace(backup=backup, phones={it.name: it for it in PHONES}, secrets={})
        args = backup_args(lab, {})[self.name]
        texts = installer._variables(vars(args) | {"phone": self.host.to_inputs()})
        for file, key in {
            "settings": "SETTINGS",
            "places": "PLACES",
            "peers": "PEERS",
            "password": "PASSWORD",
            "volume.sh": "VOLUME_SCRIPT",
        }.items():
            self.fake.write(f"{PLACE}/{file}", self.fake.text(texts[key]) + "\n")

    @property
    def now(self):
        return int(self._clock.read_text())

    def data(self, volume):
        """Declares and creates the volume. Returns the folder of its files."""
        self._declared.add(f"{volume} {volume} app\n")
        self.fake.write(f"{PLACE}/declared", "".join(sorted(self._declared)))
        folder = self.fake.root / f"var/lib/docker/volumes/{volume}/_data"
        folder.mkdir(parents=True, exist_ok=True)
        if not (generation := folder.with_name("cloudlet.generation")).exists():
            generation.write_text(str(self.now))
        return folder

    def runs(self, *volumes):
        (self.fake.state / "running").write_text("".join(f"{it}\n" for it in volumes))

    def off(self, *places):
        """Only these destinations do not answer."""
        addresses = {it.name: it.address for it in PHONES}
        for mark in self.servers.glob("*.off"):
            mark.unlink()
        for place in places:
            (self.servers / f"{addresses.get(place, place)}.off").touch()

    def round(self, seconds=EVERY):
        """So much time passes, and the phone does what is due."""
        now = self.now
        for entry in (self.fake.root / "var/lib/docker").rglob("*"):
            if entry.lstat().st_mtime > now:
                os.utime(entry, (now, now), follow_symlinks=False)
        self._clock.write_text(str(now + seconds))
        self.fake.succeeds("programs/copies.sh", "now", "due")
        self._clock.write_text(str(self.now + 5))

    def run(self, _host, script, *arguments, seconds=0, settings=None):
        """Stands in for ``on_phones.run``."""
        done = self.fake.run(script, *arguments, settings=settings)
        if done.returncode:
            raise PhoneError(done.stderr)
        return done.stdout

    def restored(self, volume, as_of):
        """The lost volume has got its data of that time back."""
        with patch.object(on_phones, "run", self.run):
            backup_lineage.begin(self.host, volume, as_of, self.now)

    def chosen(self, volume):
        with patch.object(on_phones, "run", self.run):
            backup_lineage.accept(self.host, volume)

    def report(self):
        return backup_status.parse(
            self.name, self.fake.succeeds(backup_destinations.READ_SCRIPT, "report")
        )

    def problems(self):
        report = self.report()
        return [
            *backup_status.behind(report.compared),
            *backup_status.problems(EVERY, report.copied, self.now),
        ]

    def backups(self, volume, passwords=()):
        lent = backup_keys.lent(passwords)
        printed = self.fake.succeeds(backup_destinations.READ_SCRIPT, "list", volume, **lent)
        return scheduled_restore.parse(volume, printed)

    def files(self, volume, at="", passwords=()):
        """The files of the backup that `restore` would take, if it lends these ``passwords``."""
        until = backup_destinations.parse_time(at) if at else None
        chosen = self.backups(volume, passwords).last(until)
        settings = {"ONLY": "", "PATTERN": "", **backup_keys.lent(passwords)}
        script = calling(
            shell.script(backup_destinations.READ_SCRIPT, settings),
            'open_copy "$@"; tar -C "$trial/files" -c . | base64',
        )
        done = self.fake.sh(self.fake.text(script), volume, chosen.maker, chosen.time)
        assert not done.returncode, done.stderr
        with tarfile.open(fileobj=io.BytesIO(base64.b64decode(done.stdout))) as tar:
            return {it.name[2:]: tar.extractfile(it).read() for it in tar if it.isfile()}
