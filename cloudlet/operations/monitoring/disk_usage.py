"""Finds what fills a phone's disk, and how to free it."""

from functools import partial

from components.project.hints import hint
from components.remote.engine_api import engine
from components.remote.scripts import run_script
from components.remote.ssh import Host, PhoneError, connect

_MB = 1024 * 1024
_LARGEST = 'sudo sh -c "du -xam / /var/lib/docker | sort -un | tail -n 20"'


def advice(host: Host) -> str:
    """Returns a sentence that names the largest use of the phone's disk, and how to free it."""
    shell = partial(hint, "shell", phone=host.name)
    search = f"`{shell(cmd=_LARGEST)}` lists the largest files; delete those that are yours"
    try:
        with engine(host) as client, connect(host) as session:
            usage = client.get("/system/df")
            lines = run_script(session, "survey.sh", host.user, "space").splitlines()
    except PhoneError as error:
        return f"{search} ({error})"
    files = {name: int(size) * _MB for size, name in map(str.split, lines)}
    images = (image for image in usage["Images"] or () if not image["Containers"])
    unused = sum(image["Size"] - image["SharedSize"] for image in images)
    parts = [
        (
            unused,
            "unused images",
            f"`{shell(cmd='docker image prune -af')}` deletes them, yours too",
        ),
        (usage["LayersSize"] - unused, "images in use", "run some services on other phones"),
    ]
    for volume in usage["Volumes"] or ():
        remedy = f"as root, delete files in {volume['Mountpoint']}"
        parts.append((volume["UsageData"]["Size"], f"the volume {volume['Name']}", remedy))
    for container in usage["Containers"] or ():
        name = container["Names"][0].lstrip("/")
        remedy = f"`{shell(cmd=f'docker rm -f {name}')}` deletes them; Swarm starts a task again"
        parts.append((container.get("SizeRw", 0), f"files in the container {name}", remedy))
        parts.append((files.get(container["Id"], 0), f"the logs of {name}", remedy))
    rest = files["used"] - sum(part[0] for part in parts)
    size, what, remedy = max(*parts, (rest, "other files", search))
    return f"{size // _MB} MB are in {what}; {remedy}"
