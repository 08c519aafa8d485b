"""The simulator can compile its stand-ins from a checkout."""

from cloudlet.simulator.images.catalogue import IMAGES, GoImage


def test_go_gets_real_files_because_it_embeds_no_link():
    folders = {image.folder for image in IMAGES if isinstance(image, GoImage)}
    assert folders
    assert [file for folder in folders for file in folder.rglob("*") if file.is_symlink()] == []
