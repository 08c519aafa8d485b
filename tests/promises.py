"""What cloudlet promises its users, and which tests prove it.

`@pytest.mark.promise("NAME")` puts a test into `make test-release`.
"""

import ast
from pathlib import Path

PROMISES = {
    # Installing
    "first-run": "The first `make up` works online and without root, and ends with a running shop",
    "wheel": "A lab runs from a cloudlet that pip has installed",
    "used-clone": "A user's files in a clone affect neither its tests nor a wheel built there",
    "tutorial": "The tutorial leads from one new phone to an application with HTTPS",
    "recipes": "The guides' recipes for update, a dead phone, backup and restore work as written",
    "plain-pulumi": "Pulumi's own commands, and programs with cloudlet's components, work",
    # Commands
    "preview": "A preview reaches no phone, and names each change with its old and new value",
    "pull-request": "The workflow from `init` shows a true diff, even without the lab's state",
    "follow": "A pushed tag is installed with a backup, and one that crashes is rolled back",
    "no-change": "An `up` with nothing to change restarts no task",
    "repair": "`refresh up` repairs only what differs, or says why it cannot",
    "interrupted-run": "The next run continues an interrupted one",
    "down": "`down` leaves the phones as they were, except wifi, key, images and volumes",
    "mistakes": "All mistakes in a file are reported, one on a line, before anything changes",
    "second-computer": "A different computer can continue with a lab",
    "one-owner": "A different lab cannot change or remove a lab's phones, except by `take-over`",
    "saved-plan": "`pulumi up --plan` applies a plan from a different computer, and nothing else",
    "replace": "Pulumi's `--replace`, `--target` and `retain_on_delete` do not damage a lab",
    # Configuration
    "secrets": "No secret is readable in the lab's file, the state, a log or a command line",
    "secret-sources": "Encrypted variables, env files and secret files stay out of every output",
    "schema": "A JSON Schema lets an editor check the lab's file",
    # Phones
    "login": "The password is used once; admins log in by key, or by password over the cable",
    "host-key": "A changed host key is refused",
    "wifi": "A wrong wifi setting never locks cloudlet out of a phone",
    "docker": "Docker runs after a reboot, and the user's daemon.json keeps its settings",
    "firewall": "Only the lab's phones reach Swarm and the registry; other firewall rules stay",
    "encryption": "Nothing readable crosses the wifi between the phones, also after an upgrade",
    "preflight": "One error names everything that a phone lacks, before the swarm starts",
    "phone-off": "A phone that is off blocks nothing, and stays in the state",
    "self-repair": "Phones recover from wifi drops and power cuts without the computer",
    "alpine": "cloudlet works with Alpine's tools",
    "docker-29": "cloudlet works with Docker 29",
    # Swarm
    "membership": "A phone is a member only if the managers and the phone agree",
    "any-manager": "The lab survives the loss of any manager, including the first one",
    "removal": "A removal drains the phone, keeps the quorum, and also works for a dead phone",
    "join-tokens": "Join tokens are secret outputs, and can be rotated",
    "mesh": "With the default routing, each phone answers on a published port",
    # Stacks and images
    "stack-deploy": "A stack file and each edit of it give the result of `docker stack deploy`",
    "any-edit": "One `up` deploys any edit, or refuses it before any change, with a remedy",
    "rollout": "`up` waits for the services; a failed update shows its log and is rolled back",
    "server-start": "A server that dies before it listens is rolled back, and `up` says why",
    "compose": "A compose folder behaves as with `docker compose`, or the plan says how it differs",
    "depends-on": "Services start in the order of `depends_on`",
    "image-platforms": "Images are checked against the phones' processors",
    "image-lock": "The lock file pins the digest of each image",
    "image-builds": "Images are built for the phones",
    "own-code": "Own code survives a typo, a new dependency and a release during its dump",
    "catalogue": "An application is added by its name, with its passwords and HTTPS",
    "update": "A failed or undone update returns to the old version with its old data",
    "version-order": "Versions are ordered across tags and stacks, and undo follows later edits",
    "scheduled-jobs": "The phones run a job on its schedule, and `status` reports a failed run",
    "stop": "A stopped application stays stopped, and starts again with its data",
    "home-network": "The declared ports of a service in its phone's network open, and no others",
    "portainer": "Portainer works beside cloudlet",
    # Data
    "one-writer": "A volume has one phone and one writer, also during a wifi drop",
    "newest-data": "No change or command silently separates a service from its newest data",
    "take-over-keeps-data": "`take-over` keeps the versions, and waits for an absent phone's data",
    "moving-in": "A compose folder moves in from a server with its data",
    "released-folders": "Mounted code and settings roll back, and pin no service to a phone",
    "folders": "A mirrored folder gets its edits at any size, and an image's VOLUME keeps its data",
    "written-folders": "What replicas write into a mounted folder outlasts `down` and a lost lab",
    "files": "Files can be copied into and out of a volume",
    "backup-file": "A backup in one file restores a volume's data",
    "blank-phones": "A backup restores a whole lab onto blank phones",
    "lost-laptop": "A backup file and its passphrases replace a lost computer and a lost phone",
    "copies": "Scheduled copies on other phones replace the data of a dead phone",
    "off-site": "Scheduled copies on a NAS or in a bucket can be restored",
    "changed-password": "A changed backupPassword never locks the owner out of the backups",
    "failover": "A standby takes over from a dead phone by itself",
    "after-failover": "Restore, update, move, `down` and `up` keep the data after a failover",
    # Names
    "domain": "Applications answer with HTTPS under the user's domain",
    "certificates": "The lab gets a certificate by ACME, and the phones renew it",
    "public-access": "Only public names answer from the internet",
    "name-login": "A login can guard any name",
    # Monitoring
    "status": "`status` names what is wrong, and its advice fixes it",
    "alerts": "The owner gets a message when something is wrong",
    # Upgrades
    "last-release": "A lab of the last release goes on after an upgrade",
    "folder-roles": "An upgrade keeps the role and the files of each mounted folder",
    "used-projects": "An upgrade renews the shipped files of a project, and keeps every edit",
    "proxy-update": "An owner updates the proxy without a new release",
    "old-backups": "Backups of earlier releases can be restored",
    "old-states": "The stored states and lock files of earlier releases still work",
    "released-names": "What the last release's manual shows keeps working",
}


def marked(folder: Path) -> set[str]:
    """Returns the promises that the folder's tests name, without importing the tests.

    An argument that is no literal is returned as its code, so it counts as an unknown promise.
    """
    names: set[str] = set()
    for file in folder.rglob("test_*.py"):
        code = file.read_bytes()
        if b"mark.promise" not in code:
            continue
        for node in ast.walk(ast.parse(code, file)):
            if isinstance(node, ast.Call) and ast.unparse(node.func).endswith("mark.promise"):
                names |= {ast.unparse(argument).strip("'") for argument in node.args}
    return names
