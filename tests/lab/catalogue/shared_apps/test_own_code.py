"""The guestbook of docs/guides/builds.md, which visitors sign during each of its releases."""

import json
import shutil
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import pytest

from tests.support.lab import built_images, real_programs
from tests.support.lab.harness import ROOT, wait_for
from tests.support.lab.https import container, make_authority
from tests.support.lab.shared_lab import change_settings

pytestmark = pytest.mark.slow

PHONE = "phone-1"
JAR = "-b /tmp/cookies -c /tmp/cookies"


class Guestbook:
    def __init__(self, lab, name):
        self.lab, self.name, self.signed = lab, name, 0
        self.folder = shutil.copytree(ROOT / "docs/guides/guestbook", lab.folder / name)

    def edit(self, file, old, new):
        text = (self.folder / file).read_text()
        assert old in text
        (self.folder / file).write_text(text.replace(old, new))

    def ask(self, name="book", options=""):
        url = f"--resolve {name}-dev.local:443:127.0.0.1 https://{name}-dev.local/"
        return json.loads(self.lab.on(PHONE, f"curl -fsSk -m 30 {options} {url}"))

    def sql(self, text, options=""):
        psql = f'{container(f"{self.name}_db")} psql -U postgres -Atc "{text}"'
        return self.lab.on(PHONE, f"docker exec {options} {psql}").strip()

    def results(self):
        (job,) = json.loads(self.lab.operations("ps", "dump", "--json").ok().output)
        return [it["result"] for it in job["schedule"]["results"]]

    @contextmanager
    def visited(self):
        """Fails if a request to either hostname fails, or an entry is lost."""
        done = threading.Event()

        def visit():
            while not done.wait(0.5):
                for name in ("book", "sticky"):
                    self.ask(name, f"{JAR} -d text=good+day")
                    self.signed += 1

        with ThreadPoolExecutor() as pool:
            visitor = pool.submit(visit)
            try:
                yield
            finally:
                done.set()
        visitor.result()
        print(f"\n{self.signed} requests so far, and none has failed")
        assert int(self.sql("SELECT count(*) FROM entries")) == self.signed


@pytest.fixture(scope="class")
def book(lab, own_stack, tmp_path_factory):
    built_images.ensure_builder()
    real_programs.provide(["python"], tmp_path_factory.mktemp("images"))
    made, web = Guestbook(lab, own_stack.name), f"{own_stack.name}_web:8000"
    made.edit("app/Dockerfile", "python:3.15-slim", real_programs.image_of("python"))
    (made.folder / ".env").write_text("GUESTBOOK_PASSWORD=only-for-this-test\n")
    change_settings(
        lab,
        registry={"phone": PHONE},
        stacks={made.name: {"compose": str(made.folder)}},
        names={"book": web, "sticky": {"service": web, "sticky": True}},
    )
    make_authority(lab)
    print(lab.up().ok().output)
    return made


@pytest.mark.promise("own-code")
class TestReleases:
    def test_the_worker_and_the_migration_run_the_build_of_the_web_service(self, book):
        with book.visited():
            assert wait_for(lambda: ["good day", 2] in book.ask()["entries"], 60)

    def test_only_a_sticky_hostname_keeps_a_client_on_one_replica(self, book):
        for name, replicas in {"book": 2, "sticky": 1}.items():
            assert len({book.ask(name, JAR)["replica"] for _ in range(12)}) == replicas

    def test_a_typo_in_the_mounted_settings_rolls_back(self, lab, book):
        book.edit("settings/web.toml", '"Guestbook"', '"Visitors')
        with book.visited():
            failed = lab.up()
        book.edit("settings/web.toml", '"Visitors', '"Visitors"')
        assert "the old version runs again" in failed.output, failed.output
        assert "TOMLDecodeError" in failed.output
        files = f"docker exec {container(f'{book.name}_web')} cat /settings/web.toml"
        assert '"Guestbook"' in lab.on(PHONE, files)

    def test_a_typo_in_the_code_rolls_back(self, lab, book):
        book.edit("app/web.py", "import socket", "import socket, humanise")
        with book.visited():
            failed = lab.up()
        assert "the old version runs again" in failed.output, failed.output
        assert "  ModuleNotFoundError: No module named 'humanise'" in failed.output, failed.output
        assert "Booting worker" not in failed.output, failed.output
        assert book.ask()["title"] == "Guestbook"

    def test_a_new_dependency_is_installed(self, lab, book):
        book.edit("app/web.py", "humanise", "humanize")
        book.edit("app/web.py", 'settings["title"]', 'settings["title"] + humanize.ordinal(2)')
        book.edit("app/requirements.txt", "flask", "humanize\nflask")
        with book.visited():
            lab.up().ok()
        assert book.ask()["title"] == "Visitors2nd"

    def test_a_deployment_lets_the_dump_end(self, lab, book):
        job, rows = f"{book.name}_dump", book.signed
        book.sql("CREATE TABLE slow ()")
        book.sql("BEGIN; LOCK slow; SELECT pg_sleep(900)", "-d")
        # The scheduler makes up for the nights since then.
        lab.on(PHONE, f"docker service update -d --container-label-add cloudlet.run=1000000 {job}")
        waits = "SELECT pid FROM pg_stat_activity WHERE wait_event_type = 'Lock'"
        assert wait_for(lambda: book.sql(waits), 120, pause=2)
        book.edit("app/tasks.py", "words int)", "words int); ALTER TABLE entries ADD stars int")
        book.edit("compose.yaml", "pg_dump", "pg_dump --no-owner")
        with book.visited(), lab.running_up(f"for the run of {job} to end") as up:
            book.sql(
                "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event='PgSleep'"
            )
            output = up.communicate(timeout=lab.seconds)[0]
        assert up.returncode == 0, output
        dump = lab.on(PHONE, f"cat /var/lib/docker/volumes/{book.name}_dumps/_data/latest.sql")
        assert (dump.count("good day"), "stars" in dump) == (rows, False)
        assert book.sql("SELECT count(stars) FROM entries") == "0"
        assert book.results() == ["succeeded"]
