"""The application of ``versioned_app`` as the stack of one scenario in a shared lab."""

import json

from tests.support.lab import versioned_app as app
from tests.support.lab.shared_lab import change_settings

PHONE = "phone-1"


def start_without_lock_file(lab):
    """Names a lock file in the lab's folder. Otherwise `update` would write into the checkout."""
    app.lock_file(lab).unlink(missing_ok=True)
    change_settings(lab, lock=str(app.lock_file(lab)))


class OwnApp:
    """Starts with version 1.0 and the rows ``app.ROWS``. ``keys`` are those of its service, and
    ``beside`` has further services."""

    def __init__(self, own_stack, beside=None, **keys):
        self.lab, self.name, self.image = own_stack.lab, own_stack.name, app.new_repository()
        self._stack, self.keys, self.beside = own_stack, keys, beside or {}
        self.volumes = app.COMPOSE["volumes"]
        self.lab.on(PHONE, f"rm -f {app.REFUSED}")
        start_without_lock_file(self.lab)
        self.release("1.0", 1)
        self.write("1.0")
        self.lab.up().ok()
        app.write_rows()

    def release(self, tag, schema, **behaviour):
        app.release(self.image, tag, schema, **behaviour)

    def write(self, tag, service="web", **settings):
        """``settings`` are those of the stack in the lab's file."""
        web = app.COMPOSE["services"]["web"] | {"image": f"{self.image}:{tag}", **self.keys}
        document = {"services": {service: web, **self.beside}, "volumes": self.volumes}
        self._stack.write(json.dumps(document), **settings)

    def update(self, *options):
        return app.update(self.lab, self.name, *options)

    def stage(self):
        return app.stage(self.lab, self.name)

    def set_aside(self):
        return [it for it in app.set_aside(self.lab, PHONE) if it.startswith(f"{self.name}_")]

    def goes_back(self, newer, older):
        """The words with which cloudlet names this downgrade."""
        return f"{self.name}_web: {self.image}:{newer} → {self.image}:{older} goes back"

    def assert_serves(self, version, rows):
        # A task runs a moment before it listens.
        app.await_version(version)
        assert (app.rows(), self.stage(), app.refusals(self.lab)) == (rows, None, [])
