"""The simulator can compile its stand-ins from a checkout."""

from cloudlet.simulator.images.catalogue import IMAGES, GoImage
from cloudlet.simulator.images.source import shipped_source


def test_go_gets_real_files_because_it_embeds_no_link():
    folders = {image.folder for image in IMAGES if isinstance(image, GoImage)}
    assert folders
    for folder in folders:
        with shipped_source(folder) as source:
            assert (source / "go.mod").is_file()
            assert [file for file in source.rglob("*") if file.is_symlink()] == []
