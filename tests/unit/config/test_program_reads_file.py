"""The program refuses what only the lab's file shows, so that plain `pulumi` is safe, too."""

import pulumi
import pytest

from cloudlet.program import inputs
from tests.support.config_samples import changed, handed


@pytest.mark.parametrize(
    ("written", "told"),
    [
        ("cloudlet:stacks: {a: {variables: {B: !Sesame }}}", "must be in quotes"),
        ("cloudlet:secrets: {MINE: Sesame, B: {secure: c}}", "secrets.MINE: is in plain text"),
    ],
)
def test_the_program_refuses_a_value_that_would_be_lost_or_committed(root, written, told):
    (root / f"Pulumi.{pulumi.get_stack()}.yaml").write_text(f"config:\n  {written}\n")
    values = {f"cloudlet:{k}": v for k, v in handed(changed({"secrets/MINE": "Sesame"})).items()}
    with pytest.raises(pulumi.RunError, match=told) as raised:
        inputs.read(values, encrypted=values.keys(), project="cloudlet", root=root)
    assert "Sesame" not in str(raised.value)
