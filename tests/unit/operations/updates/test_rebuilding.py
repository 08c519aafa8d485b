"""The build of an `update` hides the same secrets as that of an `up`."""

from unittest.mock import Mock

import pytest

from cloudlet.operations.updates import rebuilding
from components import compose
from components.images.builds.builder import BuildRequest

TOKEN = "under-the-mat"
STACK = "services: {web: {build: {context: ., args: {TOKEN: '${TOKEN}', STAGE: prod}}}}"


@pytest.mark.parametrize("owner", ["lab", "stack"])
def test_a_secret_build_argument_stays_out_of_the_builders_command(tmp_path, owner):
    spec = compose.load(
        STACK, source="app.yml", stack="app", variables={"TOKEN": TOKEN}, read=str, builds=True
    )
    web, app = spec.services["web"], Mock()
    app.lab.configured = Mock(logins={}, secret_values={TOKEN} if owner == "lab" else set())
    app.spec.secret_values = {TOKEN} if owner == "stack" else set()
    inputs = rebuilding._secret_inputs(app, [web], web.build)
    request = BuildRequest(
        folder=tmp_path, dockerfile=tmp_path, platforms=[], hidden=inputs["hidden"]
    )
    assert [name for name, value in inputs["args"].items() if request.is_hidden(value)] == ["TOKEN"]
