"""A value from each kind of secret source reaches its service, and nothing that others may read."""

import pytest

from tests.support.lab.shared_lab import OwnStack

SERVICE = """
services:
  web:
    image: busybox:1
    init: true
    command: [sh, -c, "env | grep ^[EV]=; cat /run/secrets/a; %s", "${PW}"]
    environment: {V: "${PW}", WORKERS: "%s", %s}
    env_file: app.env
    labels: {note: "a ${PW}"}
    secrets: [a]
secrets: {a: {file: a.txt}}
"""
STAYS = "exec sleep 86400"


@pytest.mark.slow
@pytest.mark.promise("secret-sources")
def test_no_secret_is_in_a_diff_the_state_a_log_or_a_report(lab, own_stack):
    stack, composed = own_stack, OwnStack(lab)
    lab.environment["CLOUDLET_DEBUG"] = "1"

    def plant(age, in_file):
        (lab.folder / "app.env").write_text(f"E=sesame-env-{age}\n")
        (lab.folder / ".env").write_text(f"PW=sesame-dot-{age}\nDEBUG=0\n")
        (lab.folder / "a.txt").write_text(f"{in_file}\n")
        path = f"stacks.{stack.name}.variables.PW"
        lab.pulumi("config", "set", "--secret", "--path", path, f"sesame-variable-{age}").ok()

    def received(own):
        return lab.on("phone-1", f"docker exec $(docker ps -qf name={own.name}_web) env")

    try:
        stack.write(SERVICE % (STAYS, 10, "TYPED: sesame-typed"))
        composed.write(SERVICE % (STAYS, 10, ""), "compose")
        plant("old", "sesame-file")
        lab.up().ok()
        assert {"V=sesame-variable-old", "E=sesame-env-old"} <= {*received(stack).split()}
        assert "V=sesame-dot-old" in received(composed).split()
        assert "sesame" not in lab.export()

        # All secrets are rotated, the typed password moves into a file, and one service fails.
        plant("new", "sesame-typed")
        stack.file.write_text(SERVICE % (STAYS, 20, ""))
        composed.file.write_text(SERVICE % ("exit 3", 20, ""))
        diff = lab.pulumi("preview", "--diff").ok().output
        assert diff.count("environment.WORKERS 10 → 20") >= 2
        assert "environment.TYPED [secret] → none" in diff
        assert "environment.V [secret] → [new secret]" in diff
        lab.pulumi("preview", "--json").ok()
        failed = lab.up()
        assert failed.status
        assert "V=[secret]" in failed.output
        lab.pulumi("refresh", "--yes", "--skip-preview", "--diff").ok()
        lab.export()
        report = lab.folder / "report.txt"
        lab.operations("report", "--file", str(report)).ok()
    finally:
        (lab.folder / ".env").unlink(missing_ok=True)

    logs = [*(lab.folder / ".cloudlet/logs").iterdir(), report]
    assert all("V=[secret]" in it.read_text() for it in logs)
    files = [*logs, *(it for it in (lab.folder / "state").rglob("*") if it.is_file())]
    assert [it for it in files if b"sesame" in it.read_bytes()] == []
    assert [line for line in lab.output.splitlines() if "sesame" in line] == []
