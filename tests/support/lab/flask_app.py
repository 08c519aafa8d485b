"""A Flask application without a health check, whose code is in a mounted folder."""

import json

from tests.support.lab import real_programs
from tests.support.lab.edited_stack import report

PHONE = "phone-1"
CODE = """\
import os, time
from flask import Flask

GREETING = os.environ["GREETING"]
{first}
app = Flask(__name__)


@app.get("/")
def index():
    return GREETING + " from {version}"
"""
WEB = {
    "image": real_programs.image_of("flask"),
    "command": "gunicorn --preload --bind=:8000 web:app",
    "working_dir": "/src",
    "environment": {"GREETING": "hello"},
    "volumes": ["./src:/src:ro"],
    "restart": "always",
}
SYNTAX_ERROR = "def broken(:"


class FlaskApp:
    """``url`` has curl's arguments on the phone, and ``keys`` are those of the service."""

    def __init__(self, lab, name, url, **keys):
        self.lab, self.name, self._url, self._keys = lab, name, url, keys
        self.folder = lab.folder / name
        (self.folder / "src").mkdir(parents=True)
        self.write("old")

    def write(self, version, first="", **keys):
        """``first`` is code that runs while the application loads."""
        (self.folder / "src/web.py").write_text(CODE.format(version=version, first=first))
        services = {"web": WEB | self._keys | keys}
        (self.folder / "compose.yaml").write_text(json.dumps({"services": services}))

    def answers(self, version):
        page = self.lab.on(PHONE, f"curl -fsk -m 20 {self._url} || true")
        return page == f"hello from {version}"

    def failed_up(self):
        """Runs an `up` that must fail and roll back."""
        # As `make up` does, whose last screen would otherwise have only the outputs.
        run = self.lab.pulumi("up", "--yes", "--skip-preview", "--suppress-outputs")
        assert run.status != 0, run.output
        error = report(run, f"{self.name}_web")
        print(f"\n`up` took {run.seconds:.0f} s\n{error}")
        assert "the old version runs again" in error
        return run
