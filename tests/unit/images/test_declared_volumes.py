"""The VOLUME paths of an image in a registry."""

import json

from components.images.declared_volumes import DeclaredVolumes
from tests.support.fake_registry import BUILD, Registry, digest_of


def publish(registry, config):
    blob = json.dumps({"config": config}).encode()
    registry.blobs[digest_of(blob)] = blob
    registry.tags["store"] = {"1": registry._keep(BUILD, {"config": {"digest": digest_of(blob)}})}


def test_each_version_is_downloaded_once_and_is_still_known_offline(tmp_path):
    registry = Registry()
    with registry.serving():
        host = f"127.0.0.1:{registry.port}"
        image = f"{host}/store:1"
        declared = DeclaredVolumes(tmp_path, f"http://{host}", lambda _: None)
        assert declared.query(image) is None
        publish(registry, {"Volumes": None})
        assert declared.query(image) == []
        publish(registry, {"Volumes": {"/data": {}}})
        assert declared.query(image) == ["/data"]
        registry.log.clear()
        assert declared.query(image) == ["/data"]
        assert registry.log == ["HEAD /v2/store/manifests/1"]
    assert declared.query(image) == ["/data"]
