"""A project whose `pulumi` is a script of the test."""

from cloudlet import project
from cloudlet.lab_file.lab_location import plain_state_file
from components.project.folder import SOURCE
from components.project.hints import LAB


def install(folder, monkeypatch, script):
    """Makes ``folder`` the current project, also for `python -m cloudlet`."""
    project.write_project(folder)
    (folder / ".cloudlet/bin").mkdir(parents=True, exist_ok=True)
    (folder / ".cloudlet/toolchain").touch()
    (folder / ".cloudlet/bin/pulumi").write_text(script)
    (folder / ".cloudlet/bin/pulumi").chmod(0o755)
    monkeypatch.chdir(folder)
    monkeypatch.setenv("PYTHONPATH", str(SOURCE))
    for lab in ("dev", "school"):
        state = plain_state_file(folder / "state", "cloudlet", lab)
        state.parent.mkdir(parents=True, exist_ok=True)
        state.write_text('{"checkpoint": {}}')
    (folder / "Pulumi.school.yaml").write_text((folder / "Pulumi.dev.yaml").read_text())
    monkeypatch.setenv("PULUMI_BACKEND_URL", (folder / "state").as_uri())
    monkeypatch.setenv(LAB, "dev")
