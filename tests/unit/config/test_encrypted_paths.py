"""An encrypted path appears in no message, however the message spells it."""

import pytest

from cloudlet.operations import labs
from components.compose import ComposeError
from tests.support.catalogue_samples import FileLab, encrypted


def lab_with(root, path):
    (root / "notes").mkdir()
    (root / "notes/compose.yaml").write_text("services: {web: {image: web}}")
    return FileLab.at(root, stacks={"notes": {"compose": "notes", "localFiles": [encrypted(path)]}})


@pytest.mark.parametrize(
    "path",
    [
        *("{home}/lab/planted/a.env", "{home}/planted/a.env", "{home}//lab/./planted/a\tb/"),
        *("~/lab/planted/a.env", "~//planted/a.env", "./b/../planted//a.env", "/none/planted"),
    ],
)
def test_a_missing_local_file_is_not_named(tmp_path, monkeypatch, path):
    monkeypatch.setenv("HOME", str(tmp_path))
    (root := tmp_path / "lab").mkdir()
    hidden = set()
    monkeypatch.setattr(labs, "ROOT", root)
    monkeypatch.setattr(labs.printing, "hide", hidden.update)
    lab = lab_with(root, path.format(home=tmp_path))
    with pytest.raises(ComposeError, match="this computer lacks") as caught:
        lab.stacks()
    assert "planted" not in lab.lab().masked(str(caught.value))
    assert hidden == lab.lab().hidden_texts


def test_add_does_not_write_it_as_plain_text(tmp_path):
    lab = lab_with(tmp_path, str(file := tmp_path / "notes/planted.env"))
    file.touch()
    (tmp_path / "notes/.env").touch()
    (tmp_path / "notes/compose.yaml").write_text(
        "services: {web: {image: web, env_file: planted.env}}"
    )
    lab.add_path("notes")
    assert lab.written["stacks"]["notes"]["localFiles"] == [encrypted(str(file)), "notes/.env"]
