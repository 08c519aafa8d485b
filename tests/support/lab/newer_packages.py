"""Newer packages for simulated phones, without the internet."""

from __future__ import annotations

from tests.support.lab.harness import Lab

# Where the phones' stand-in for apk looks.
_APK = "/var/lib/phone/newer-packages"
_APT = "/var/lib/phone/packages"
# Version 1 of a package is installed, and version 2 is in a repository in the phone's own folder.
_MAKE = """
set -eu
mkdir -p {folder} && cd {folder}
export DEBIAN_FRONTEND=noninteractive
now=$(dpkg-query -W -f '${{Version}}' {name} 2>/dev/null || echo 0)
build() {{
    rm -rf made && mkdir -p made/DEBIAN
    printf '%s\\n' 'Package: {name}' "Version: $1" 'Architecture: all' 'Maintainer: us' \\
        'Description: a test' >made/DEBIAN/control
    printf '#!/bin/sh\\n%s\\n' "$2" >made/DEBIAN/postinst
    chmod 755 made/DEBIAN/postinst
    dpkg-deb --build made "$3" >/dev/null
}}
if [ "$now" = 0 ]; then
    now=1
    build 1 true /tmp/first.deb
    dpkg -i /tmp/first.deb >/dev/null
fi
build "$((now + 1))" '{script}' {name}.deb
{{
    dpkg-deb -f {name}.deb
    echo "Filename: ./{name}.deb"
    echo "Size: $(stat -c %s {name}.deb)"
    echo "SHA256: $(sha256sum {name}.deb | cut -d ' ' -f 1)"
}} >Packages
"""


def offer(lab: Lab, phone: str, name: str, script: str) -> None:
    """Gives the phone a newer version of a package, which runs ``script`` when it is installed."""
    assert "'" not in script
    if lab.on(phone, "command -v apt-get || true"):
        lab.on(phone, _MAKE.format(folder=_APT, name=name, script=script))
    else:
        lab.on(phone, f"mkdir -p {_APK} && echo '{script}' >{_APK}/{name}")
