"""A scenario's stack, whose file is edited from one `up` to the next."""

import json

from tests.support.lab.deployments import tasks_of


class EditedStack:
    """``text`` is the stack's file. ``files`` are written beside it."""

    def __init__(self, own_stack, text, **files):
        self.lab = own_stack.lab
        self.name = own_stack.name
        self._own = own_stack
        self._text = text
        own_stack.write(text)
        self.write(**files)

    def write(self, **files):
        for name, content in files.items():
            (self.lab.folder / name).write_text(content)

    def edit(self, service, old, new):
        """Replaces the first ``old`` after the service's name."""
        head, mark, rest = self._text.partition(f"\n  {service}:")
        assert old in rest, (service, old)
        self._text = head + mark + rest.replace(old, new, 1)
        self._own.write(self._text)

    def up(self, *options):
        return self.lab.pulumi("up", "--yes", "--skip-preview", *options)

    def tasks(self, *services):
        return {name: set(tasks_of(self.lab, f"{self.name}_{name}")) for name in services}

    def spec(self, service):
        inspected = self.lab.on("phone-1", f"docker service inspect {self.name}_{service}")
        return json.loads(inspected)[0]["Spec"]

    def count(self, kind, key):
        """Counts the versions of a secret or config that the swarm has."""
        listed = self.lab.on("phone-1", f"docker {kind} ls --format '{{{{.Name}}}}'")
        return listed.count(f"{self.name}_{key}-")


def report(run, service):
    """Returns the error of a service's rollout, from the diagnostics at the end of a run."""
    diagnostics = run.output.rpartition("Diagnostics:")[2].split("\n\n")
    found = [it for it in diagnostics if f"({service.replace('_', '-')}-rollout)" in it]
    assert found, run.output
    assert f"{service}: " in found[0]
    return found[0]
