"""Runs `volume.sh capture` on a fake phone, and compares folders with all their metadata."""

import os
import stat
from contextlib import contextmanager

from components.remote import shell

SCRIPT = "volume.sh"


class Capture:
    def __init__(self, phone, process):
        self.phone, self.process = phone, process
        self.id = self.hear()

    def say(self, line):
        self.process.stdin.write(f"{line}\n".encode())
        self.process.stdin.flush()

    def hear(self):
        line = self.process.stdout.readline().decode().strip()
        assert line, self.process.stderr.read()
        return line

    def take_moment(self):
        self.say("pause\nresume")
        assert (self.hear(), self.hear()) == ("paused", "together")

    def read(self, task, volume):
        done = self.phone.takes(b"", SCRIPT, task, self.id, volume)
        assert not done.returncode, done.stderr
        return done.stdout


@contextmanager
def capturing(phone, *volumes, edit=lambda text: text):
    text = edit(phone.text(shell.script(SCRIPT)))
    line = shell.command_for_data(text, "capture", *volumes).removeprefix(shell.AS_ROOT)
    with phone.logged_in(f"exec {line}") as process:
        process.stdin.write(text.encode())
        process.stdin.flush()
        yield Capture(phone, process)
        process.communicate()


def stage(phone, volume, files, changes):
    """Returns how the last step ended."""
    first = phone.takes(files, SCRIPT, "unpack", volume, "app")
    return first if first.returncode else phone.takes(changes, SCRIPT, "complete", volume)


def send(phone, name, volume, meanwhile=lambda: None):
    """Stages a capture of the volume ``name`` for ``volume``, as a move does."""
    with capturing(phone, name) as capture:
        files = capture.read("files", name)
        meanwhile()
        capture.take_moment()
        done = stage(phone, volume, files, capture.read("changes", name))
    assert not done.returncode, done.stderr


def described(folder):
    """Returns all that a copy must keep of each entry, and which names are one file."""
    found, names = {}, {}
    for path in (folder, *folder.rglob("*")):
        about, name = path.lstat(), str(path.relative_to(folder))
        if stat.S_ISSOCK(about.st_mode):
            continue
        content = path.readlink() if path.is_symlink() else path.is_file() and path.read_bytes()
        attributes = {
            key: os.getxattr(path, key, follow_symlinks=False)
            for key in os.listxattr(path, follow_symlinks=False)
        }
        found[name] = about.st_mode, about.st_uid, about.st_mtime_ns, content, attributes
        names.setdefault(about.st_ino, set()).add(name)
    return found, sorted(map(sorted, names.values()))


NAMES = ("a", "b", "a b ", "-c", "é", "two\nlines\n", "back\\n", "*", os.fsdecode(b"\xff"))


def change_something(chance, top):
    """Makes one random change below the folder, such as a service may make."""
    entries = sorted(top.rglob("*"))
    folders = [top, *(it for it in entries if it.is_dir() and not it.is_symlink())]
    files = [it for it in entries if it.is_file() and not it.is_symlink()]
    new, kind = chance.choice(folders) / chance.choice(NAMES), chance.randrange(10)
    is_free = not os.path.lexists(new)
    if kind < 3 and is_free:
        new.write_bytes(chance.randbytes(chance.choice([0, 5, 3000])))
    elif kind < 5 and is_free:
        new.mkdir()
    elif kind == 5 and is_free:
        new.hardlink_to(chance.choice(files)) if files else new.symlink_to("/etc/passwd")
    elif (
        kind == 6 and is_free and entries and not new.is_relative_to(old := chance.choice(entries))
    ):
        old.rename(new)
    elif kind == 7 and files:
        os.setxattr(file := chance.choice(files), "user.note", chance.randbytes(3))
        file.chmod(chance.choice([0o600, 0o755]))
    elif kind == 8 and entries:
        gone = chance.choice(entries)
        for it in sorted([gone, *(gone.rglob("*") if gone in folders else ())], reverse=True):
            it.rmdir() if it in folders else it.unlink()
        if chance.random() < 0.5:
            gone.symlink_to("..")
    elif files:
        # As an editor of photos does, this keeps the file's size and time.
        before = (file := chance.choice(files)).stat()
        file.write_bytes(chance.randbytes(before.st_size))
        os.utime(file, ns=(before.st_atime_ns, before.st_mtime_ns))
