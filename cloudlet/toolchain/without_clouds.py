"""Builds Pulumi without cloud SDKs and coloured help texts, which make up a third of its code.

`cli/without_clouds/` has a stub for each omitted package, under its Go import path. A stub folder
with a go.mod replaces a whole module, which Go then need not download.
"""

import json
import re
import shutil
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Final

from components.project.layout import Layout

# The modules of which only some packages are replaced.
_PARTLY: Final = (
    "github.com/alecthomas/chroma/v2",
    "github.com/pulumi/pulumi/pkg/v3",
    "github.com/yuin/goldmark-emoji",
    "gocloud.dev",
)
_CLOUD: Final = re.compile(
    r"(?:^|\b(?:url|secretsprovider)\W+)(s3|gs|azblob|awskms|gcpkms|azurekeyvault|hashivault)://"
    r"|(?m:^environment:)"
)


def needed(layout: Layout, given: Mapping[str, str]) -> bool:
    """Returns whether Pulumi needs its cloud SDKs for a backend, a key or an environment."""
    files = layout.root.glob("Pulumi*.yaml")
    texts = (file.read_text(encoding="utf-8", errors="replace") for file in files)
    return any(map(_CLOUD.search, [given.get("PULUMI_BACKEND_URL", ""), *texts]))


def flags(
    layout: Layout, scratch: Path, go: str, run: Callable[[list[str]], list[str]]
) -> list[str]:
    """Returns the `go` flags that build Pulumi with stubs in place of its cloud SDKs. `run` runs a
    command and returns its stdout lines."""
    stubs = layout.cli_module / "without_clouds"
    folder = scratch / "without-clouds"
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    replaced = {str(file.parent.relative_to(stubs)): file.parent for file in stubs.rglob("go.mod")}
    files: dict[str, str] = {}
    for module in _PARTLY:
        described = json.loads("\n".join(run([go, "mod", "download", "-json", module])))
        # Go refuses to replace files in its cache, but not behind a link to it.
        link = folder / module.replace("/", "_")
        link.symlink_to(described["Dir"])
        replaced[module] = link
        for file in (stubs / module).rglob("*.go"):
            if file.parent in replaced.values():
                continue
            package = link / file.parent.relative_to(stubs / module)
            files.update({str(original): "" for original in package.glob("*.go")})
            files[str(package / file.name)] = str(file)
    lines = [
        f"replace {module} => {json.dumps(str(path), ensure_ascii=False)}"
        for module, path in replaced.items()
    ]
    original = (layout.cli_module / "go.mod").read_text(encoding="utf-8")
    (folder / "go.mod").write_text("\n".join([original, *lines, ""]), encoding="utf-8")
    shutil.copy(layout.cli_module / "go.sum", folder)
    (folder / "overlay.json").write_text(json.dumps({"Replace": files}), encoding="utf-8")
    return [f"-modfile={folder / 'go.mod'}", f"-overlay={folder / 'overlay.json'}"]
