"""A report hides the secrets that are in a stack's files, and not in the lab's."""

from cloudlet.operations.pulumi_cli import PulumiStack
from cloudlet.operations.report import sections
from tests.support.config_samples import SOUND, handed


def test_a_report_has_no_value_of_an_env_file(root, monkeypatch):
    (root / "web.yml").write_text("services: {web: {image: web, env_file: a.env}}")
    (root / "a.env").write_text("A=sesame\n")
    values = {f"cloudlet:{key}": it for key, it in handed(SOUND).items()}
    monkeypatch.setattr(PulumiStack, "decrypted", lambda _: values)
    monkeypatch.setattr(sections, "ROOT", root)
    monkeypatch.setattr(sections, "_lines", lambda _: ["it printed sesame"])
    report = sections.BugReport(PulumiStack(name="school", config_file=root / "lab.yaml"))
    assert report.text(with_self_test=False).endswith("it printed [secret]\n")
