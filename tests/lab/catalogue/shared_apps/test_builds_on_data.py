"""With plain `pulumi up`, every build of the user's own code can be taken back."""

import json
import secrets
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from http.client import HTTPException

import pytest

from tests.support.lab import built_images
from tests.support.lab import versioned_app as app
from tests.support.lab.own_app import PHONE, start_without_lock_file
from tests.support.lab.shared_lab import change_settings

pytestmark = pytest.mark.slow

DOCKERFILE = 'FROM busybox:1\nCOPY app.sh /\nCMD ["sh", "/app.sh"]\n'
STORE = {
    "image": "busybox:1",
    "command": ["sh", "-c", "while sleep 1; do date >>/store/log; done"],
    "init": True,
    "volumes": ["store:/store"],
}


class Notes:
    """The built `web` migrates two volumes and a bind mount. `store` writes a third volume."""

    def __init__(self, own_stack):
        self.lab, self.name, self.written = own_stack.lab, own_stack.name, []
        self.code, self.bound = self.lab.folder / self.name, f"/srv/{self.name}"
        self.code.mkdir()
        (self.code / "Dockerfile").write_text(DOCKERFILE)
        self.lab.on(PHONE, f"mkdir -p {self.bound}; rm -f {app.REFUSED}")
        web = app.COMPOSE["services"]["web"] | {"build": self.name, "deploy": app.QUICK}
        web |= {"volumes": [*web["volumes"], f"{self.bound}:/bound"], "depends_on": ["store"]}
        volumes = app.COMPOSE["volumes"] | {"store": {}}
        own_stack.write(json.dumps({"services": {"web": web, "store": STORE}, "volumes": volumes}))

    def deploy(self, version, schema, crashes=""):
        head = f"export VERSION={version} SCHEMA={schema} DIES_AT_ONCE={crashes}\n"
        (self.code / "app.sh").write_text(f"{head}echo $SCHEMA >/bound/schema\n{app.PROGRAM}")
        return self.up()

    def up(self):
        done = self.lab.pulumi("up", "--yes", "--skip-preview")
        print(f"$ pulumi up: {done.status}, {done.seconds:.0f} s\n{done.output}")
        assert "Traceback" not in done.output
        return done

    @contextmanager
    def in_use(self):
        """A client writes all the time. ``written`` gets each row that was acknowledged."""
        done = threading.Event()

        def write():
            while not done.wait(0.2):
                with suppress(OSError, HTTPException):
                    row = secrets.token_hex(4)
                    if any(it.endswith(row) for it in app.rows(row)):
                        self.written.append(row)

        with ThreadPoolExecutor() as pool, app.downtime() as seconds:
            client = pool.submit(write)
            try:
                yield
            finally:
                done.set()
        client.result()
        print(f"{len(self.written)} rows so far; the site was down for {seconds():.0f} s")

    def serves(self, version, schema):
        """Returns the rows, without the schema that they must have."""
        app.await_version(version)
        rows = [row.split(":") for row in app.rows()]
        in_folder = self.lab.on(PHONE, f"cat {self.bound}/schema").strip()
        assert {in_folder, *(it for it, _ in rows)} == {str(schema)}
        assert (app.stage(self.lab, self.name), app.refusals(self.lab)) == (None, [])
        return {row for _, row in rows}

    def store(self):
        return self.lab.on(PHONE, f"docker ps -q -f name={self.name}_store -f status=running")


@pytest.fixture(scope="class")
def notes(lab, own_stack):
    built_images.ensure_builder()
    start_without_lock_file(lab)
    change_settings(lab, registry={"phone": PHONE})
    made = Notes(own_stack)
    made.deploy("1.0", 1).ok()
    app.write_rows()
    return made


class TestBuildsOnData:
    def test_a_build_that_migrates_and_crashes_returns_with_all_rows(self, notes):
        with notes.in_use():
            assert notes.deploy("1.1", 2, crashes="yes").status
        assert notes.serves("1.0", 1) >= {*notes.written} != set()

    def test_a_build_restarts_no_other_service_and_loses_no_row(self, notes):
        store = notes.store()
        with notes.in_use():
            notes.deploy("1.2", 2).ok()
        assert (notes.serves("1.2", 2) >= {*notes.written}, notes.store()) == (True, store)

    def test_one_command_takes_a_bad_migration_back_for_good(self, lab, notes):
        before = {row.partition(":")[2] for row in app.rows_in(lab, PHONE, backup_of(notes))}
        with notes.in_use():
            assert "built for" not in app.update(lab, notes.name, "--undo", "--yes").ok().output
        assert notes.serves("1.0", 1) >= before > {"ada", "bob"}
        assert "runs an earlier build" in lab.pulumi("preview", "--expect-no-changes").ok().output

    def test_the_next_edit_is_deployed_and_can_go_back_with_todays_data(self, lab, notes):
        notes.written.clear()
        with notes.in_use():
            notes.deploy("1.3", 1).ok()
            notes.serves("1.3", 1)
            app.update(lab, notes.name, "--undo", "--keep-data", "--yes").ok()
        assert notes.serves("1.0", 1) >= {*notes.written} != set()


class Beside(Notes):
    """The built `worker` starts first, beside the application `web`, which keeps its image."""

    def __init__(self, own_stack):
        super().__init__(own_stack)
        app.release(image := app.new_repository(), "1.0", 1)
        web = app.COMPOSE["services"]["web"] | {"image": f"{image}:1.0"}
        deploy = app.QUICK | {"update_config": {"order": "start-first"}}
        worker = {"build": self.name, "init": True, "deploy": deploy}
        own_stack.write(json.dumps(app.COMPOSE | {"services": {"web": web, "worker": worker}}))

    def release(self, program):
        (self.code / "app.sh").write_text(program)
        return self.up()

    def container(self, service):
        return self.lab.on(PHONE, f"docker ps -q -f name={self.name}_{service}").strip()

    def program(self):
        return self.lab.on(PHONE, f"docker exec {self.container('worker')} cat /app.sh").strip()

    def has_all_rows(self):
        return {row.partition(":")[2] for row in app.rows()} >= {*self.written} != set()


@pytest.fixture(scope="class")
def beside(lab, own_stack):
    built_images.ensure_builder()
    start_without_lock_file(lab)
    change_settings(lab, registry={"phone": PHONE})
    made = Beside(own_stack)
    made.release("sleep 1d").ok()
    app.write_rows()
    return made


class TestStartFirst:
    def test_a_build_goes_back_to_todays_data_while_the_application_runs(self, lab, beside):
        web = beside.container("web")
        with beside.in_use():
            assert "its data is backed up" in beside.release("sleep 2d").ok().output
            app.update(lab, beside.name, "--undo", "--keep-data", "--yes").ok()
        assert (beside.program(), beside.container("web")) == ("sleep 1d", web)
        assert beside.has_all_rows()

    def test_a_build_that_crashes_takes_no_row_back(self, beside):
        web = beside.container("web")
        with beside.in_use():
            assert beside.release("exit 1").status
        assert (beside.program(), beside.container("web")) == ("sleep 1d", web)
        assert beside.has_all_rows()


def backup_of(notes):
    """The newest copy of the volume with the rows."""
    return max(it for it in app.set_aside(notes.lab, PHONE) if it.startswith(f"{notes.name}_data"))
