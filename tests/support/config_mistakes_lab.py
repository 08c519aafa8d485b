"""Mistakes in the form of a lab's file, and in all that is not a phone."""

from __future__ import annotations

from typing import Any

from tests.support.config_samples import ED25519, GONE

NAME_OF_STACK = (
    "cannot be a stack's name; use at most 61 letters, digits, hyphens and underscores, and "
    "start with a letter or digit"
)
NAME_OF_VARIABLE = (
    "cannot be a variable's name; use letters, digits and underscores, and do not "
    "start with a digit"
)
KEYS = (
    "acme, authority, backup, backupPassword, battery, catalogue, certificate, cleanup, dnsToken, "
    "domain, engine, "
    "entryAddress, floatingAddress, lock, logins, namePasswords, names, password, "
    "phonePasswords, phones, previousSecrets, proxyImage, proxyNetwork, registry, "
    "removedStacks, routing, "
    "secrets, ssh, stackSecrets, stacks, swarm, timezone, tokenEpoch, wifi, wifiPassword"
)
BLANKS = (
    "begins or ends with a space, which the phones' NetworkManager removes; correct it, or set "
    "a different password on the router"
)
LOGIN = {"username": "me", "password": "a-token"}

# id: (what is changed in a sound configuration, the line that a person reads)
LAB: dict[str, tuple[dict[str, Any], str]] = {
    "unknown top-level key": ({"phons": "x"}, "phons: unknown key; did you mean phones?"),
    "unknown top-level key, nothing near": (
        {"zzz": "x"},
        f"zzz: unknown key; the keys here are {KEYS}",
    ),
    "a registry on no phone": (
        {"registry": {"phone": "phone-9"}},
        "registry.phone: phones has no phone-9; write one of its phones, such as phone-1",
    ),
    "copies without a password": (
        {"backup": {"to": ["sftp://me@nas/copies"]}},
        "backupPassword: is missing, but backups outside the lab need it; run make secret "
        "SET=backupPassword STACK=<lab>, and keep the password in a second place",
    ),
    "copies switched on": (
        {"backup": "true"},
        "backup: must be a map, not true or false; write {} for the defaults",
    ),
    "copies switched off with another word": (
        {"backup": "off"},
        "backup: must be a map, not text; write {every: 6h}, or false for no backups",
    ),
    "a map of settings switched off": (
        {"swarm": "false"},
        "swarm: must be a map, not true or false; remove this key",
    ),
    "the charge limit switched off": (
        {"battery": "false"},
        "battery: must be a map; write {ceiling: 80} to stop charging at 80 %, or {ceiling: 100} "
        "for no limit",
    ),
    "the charge limit without its key": (
        {"battery": "90"},
        "battery: must be a map; write {ceiling: 80} to stop charging at 80 %, or {ceiling: 100} "
        "for no limit",
    ),
    "a switch for the charge limit": (
        {"battery": {"ceiling": False}},
        "battery.ceiling: must be a whole number, not true or false. It is the percentage at which "
        "phones stop charging, if they have a switch that passes its test; 100 switches this off. "
        "The default is 80",
    ),
    **{
        f"the destination of alerts as {key}": (
            {key: "ntfy"},
            f"{key}: unknown key; for alerts, add the stack monitoring: {{file: "
            "stacks/monitoring.yml}, and run make secret SET=ALERTS_TO STACK=<lab>",
        )
        for key in ("alerts", "alertsTo", "monitoring")
    },
    "a login for the whole lab": (
        {"login": "true"},
        "login: unknown key; did you mean cloudlet:names: {NAME: {login: …}}?",
    ),
    "a registry's login without the s": (
        {"login": {"ghcr.io": LOGIN}},
        "login: unknown key; did you mean logins?",
    ),
    "a password as a hostname's login": (
        {"names": {"wiki": {"service": "web_web:80", "login": "admin:hunter2"}}},
        "names.wiki.login: must be true or false, not text; write true. The user is admin, and for "
        "a password of your own, run make secret SET=namePasswords.wiki STACK=<lab>",
    ),
    "a registry switched on": (
        {"registry": "true"},
        "registry: must be a map, not true or false; write {phone: …}",
    ),
    "a word where true or false belongs": (
        {"engine": {"exchangeNames": "yes please"}},
        "engine.exchangeNames: must be true or false, not text",
    ),
    "a word for false": (
        {"engine": {"exchangeNames": "no"}},
        "engine.exchangeNames: must be true or false, not text; write false without quotes",
    ),
    "a setting without the map around it": (
        {"heartbeat": "20s"},
        "heartbeat: unknown key; did you mean cloudlet:swarm: {heartbeat: …}?",
    ),
    "a setting with dots for its maps": (
        {"battery.ceiling": "80"},
        "'battery.ceiling': unknown key; did you mean cloudlet:battery: {ceiling: …}?",
    ),
    "a setting of all phones at one phone": (
        {"phones/phone-1/drainBelow": 20},
        "phones.phone-1.drainBelow: unknown key; did you mean cloudlet:battery: {drainBelow: …}?",
    ),
    "a setting one map too high": (
        {"wifi/gateway": "192.168.8.1"},
        "wifi.gateway: unknown key; did you mean cloudlet:wifi: {static: {gateway: …}}?",
    ),
    "a phone's port without its map": (
        {"phones/phone-1/port": 2201},
        "phones.phone-1.port: unknown key; did you mean cloudlet:phones: {NAME: {ssh: {port: …}}}?",
    ),
    "secrets of one stack": (
        {"stacks/web/secrets": {"PASSWORD": "x"}},
        "stacks.web.secrets: unknown key; for a secret of this stack, run "
        "make secret SET=web.NAME STACK=<lab>",
    ),
    "the password of the wifi beside its name": (
        {"wifi/password": "my-secure-password"},
        "wifi.password: unknown key; did you mean cloudlet:wifiPassword?",
    ),
    "the phones' password beside their user": (
        {"ssh/password": "1234"},
        "ssh.password: unknown key; did you mean cloudlet:password?",
    ),
    "a number with its unit": (
        {"battery": {"ceiling": "80%"}},
        "battery.ceiling: must be a whole number without a unit; write 80",
    ),
    "copies on no phone": (
        {"backup": {"to": ["phone-9"]}, "backupPassword": "x"},
        "backup.to: phones has no phone-9; write its phones, such as phone-1",
    ),
    "copies on a phone in capitals": (
        {"backup": {"to": ["Phone-2"]}, "backupPassword": "x"},
        "backup.to[0]: 'Phone-2' is neither a phone nor an address; write one like phone-2, "
        "s3:https://s3.example.org/bucket or sftp://user@host/folder",
    ),
    "copies in no place": (
        {"backup": {"to": ["ftp://nas/copies"]}, "backupPassword": "x"},
        "backup.to[0]: 'ftp://nas/copies' is neither a phone nor an address; write one like "
        "phone-2, s3:https://s3.example.org/bucket or sftp://user@host/folder",
    ),
    "copies at an address with a password": (
        {"backup": {"to": ["sftp://me:secret@nas/copies"]}, "backupPassword": "x"},
        "backup.to[0]: must not contain a password; a bucket's keys are AWS_ACCESS_KEY_ID and "
        "AWS_SECRET_ACCESS_KEY under secrets, and an SFTP server gets the phones' SSH keys",
    ),
    "copies at an address as scp writes it": (
        {"backup": {"to": ["sftp://me@nas:a/b"]}, "backupPassword": "x"},
        "backup.to[0]: 'sftp://me@nas:a/b' is neither a phone nor an address; write one like "
        "phone-2, s3:https://s3.example.org/bucket or sftp://user@host/folder",
    ),
    "copies too often": (
        {"backup": {"every": "10s"}, "backupPassword": "x"},
        "backup.every: '10s' is not possible; write a time from 1m to 8760h",
    ),
    "copies on no schedule": (
        {"backup": {"every": "daily"}, "backupPassword": "x"},
        "backup.every: 'daily' is not a duration; write one like 30m, 6h or 24h",
    ),
    "no copy to keep": (
        {"backup": {"keep": 0}, "backupPassword": "x"},
        "backup.keep: 0 is too small; write 1 or more",
    ),
    "a registry without a phone": (
        {"registry": {"port": 5080}},
        "registry.phone: is missing: the phone that runs the registry, for example phone-1",
    ),
    "a registry at a port without two more": (
        {"registry": {"phone": "phone-1", "port": 65535}},
        "registry.port: 65535 is too large; write 65533 or less",
    ),
    "a cache of no size": (
        {"registry": {"phone": "phone-1", "cacheSize": "4 TB"}},
        "registry.cacheSize: '4 TB' is not a size; write one like 500m or 4g (m or g)",
    ),
    "a cache of a bare number": (
        {"registry": {"phone": "phone-1", "cacheSize": 10}},
        "registry.cacheSize: '10' is not a size; write one like 500m or 4g (m or g)",
    ),
    "a login of a registry's address": (
        {"logins": {"https://ghcr.io/me": LOGIN}},
        "logins.'https://ghcr.io/me': images use a different name for this registry; write ghcr.io",
    ),
    "a login of Docker Hub by its page": (
        {"logins": {"hub.docker.com": LOGIN}},
        "logins.'hub.docker.com': images use a different name for this registry; write docker.io",
    ),
    "a login of no registry": (
        {"logins": {"my registry": LOGIN}},
        "logins.'my registry': is not a registry's name; write the part before the first / of "
        "its images' names, such as ghcr.io, or docker.io for Docker Hub",
    ),
    "a login without a password": (
        {"logins": {"ghcr.io": {"username": "me"}}},
        "logins.'ghcr.io'.password: is missing: the user's password or access token at the "
        "registry (secret)",
    ),
    "a login with name and password in one": (
        {"logins": {"ghcr.io": {"username": "me:token", "password": "token"}}},
        ("logins.'ghcr.io'.username: is not a user name; write the name that you log in with"),
    ),
    "a login that is text": (
        {"logins": {"ghcr.io": "me"}},
        "logins.'ghcr.io': must be a map, not text; write {username: …, password: …}",
    ),
    "a heartbeat of a bare number": (
        {"swarm": {"heartbeat": 20}},
        "swarm.heartbeat: 20 has no unit; add s for seconds, m for minutes or h for hours",
    ),
    "a wifi whose name is a number": (
        {"wifi/ssid": 1234},
        "wifi.ssid: must be text, not a number; write it in quotes, "
        "or add `--type string` to `pulumi config set`",
    ),
    "a registry with a misspelt phone": (
        {"registry": {"phones": "phone-1"}},
        "registry.phones: unknown key; did you mean phone?",
    ),
    "a stack with a misspelt file": (
        {"stacks/web": {"fiel": "web.yml"}},
        "stacks.web.fiel: unknown key; did you mean file?",
    ),
    "a stack with a misspelt compose": (
        {"stacks/web": {"compse": "web"}},
        "stacks.web.compse: unknown key; did you mean compose?",
    ),
    "a stack with misspelt files": (
        {"stacks/web": {"filess": ["web.yml"]}},
        "stacks.web.filess: unknown key; did you mean files?",
    ),
    "a misspelt login": (
        {"ssh": GONE, "shh": {"user": "cloudlet", "privateKeyFile": "id"}},
        "shh: unknown key; did you mean ssh?",
    ),
    "a misspelt password of the wifi": (
        {"wifiPassword": GONE, "wifiPasword": "my-secure-password"},
        "wifiPasword: unknown key; did you mean wifiPassword?",
    ),
    "unknown key of a registry": (
        {"registry": {"phone": "phone-1", "size": "4g"}},
        "registry.size: unknown key; did you mean cacheSize?",
    ),
    "unknown key of a phone": (
        {"phones/phone-1/adress": "192.168.8.11"},
        "phones.phone-1.adress: unknown key; did you mean address?",
    ),
    "key in another spelling": (
        {"phones/phone-1/host_key": ED25519},
        "phones.phone-1.host_key: unknown key; did you mean hostKey?",
    ),
    "unknown key of a phone that is named like a key": (
        {"phones/ssh": {"address": "192.168.8.13", "lables": {}}},
        "phones.ssh.lables: unknown key; did you mean labels?",
    ),
    "label that is not under labels": (
        {"phones/phone-1/storage": "true"},
        "phones.phone-1.storage: unknown key; the keys here are address, availability, "
        "graphicalInterface, hostKey, labels, role, ssh, wifi; for a name of your own, write "
        "labels: {storage: …}",
    ),
    "variable that is not under variables": (
        {"stacks/web/REPLICAS": 2},
        "stacks.web.REPLICAS: unknown key; the keys here are allow, autoUpdate, buildsFrom, "
        "compose, failover, failoverSize, file, files, hold, imports, labSecrets, limits, "
        "localFiles, sandbox, stopped, variables; for a name of your own, write variables: "
        "{REPLICAS: …}",
    ),
    "builds from a stack that is missing": (
        {"stacks/web/buildsFrom": "staging"},
        "stacks.web.buildsFrom: staging is no other stack of this lab; write the stack that tests "
        "the builds, or remove this key",
    ),
    "builds from each other": (
        {"stacks/web/buildsFrom": "test", "stacks/test": {"file": "web.yml", "buildsFrom": "web"}},
        "stacks.test.buildsFrom: test and web take their builds from each other, so none of them "
        "builds; remove this key from the stack that tests the builds",
    ),
    "unknown key of a phone's ssh": (
        {"phones/phone-1/ssh": {"host": "127.0.0.1", "prot": 1}},
        "phones.phone-1.ssh.prot: unknown key; did you mean port?",
    ),
    "map for text": (
        {"ssh/user": {}},
        "ssh.user: must be text, not a map",
    ),
    "text for map": ({"phones": "phone-1"}, "phones: must be a map (key: value), not text"),
    "list for map": ({"stacks": ["web"]}, "stacks: must be a map (key: value), not a list"),
    "text for a phone": (
        {"phones/phone-2": "192.168.8.12"},
        "phones.phone-2: must be a map, not text; write {address: 192.168.8.12}",
    ),
    "text for a registry": (
        {"registry": "phone-1"},
        "registry: must be a map, not text; write {phone: phone-1}",
    ),
    "text for a stack": (
        {"stacks/web": "web.yml"},
        "stacks.web: must be a map, not text; write {file: web.yml}",
    ),
    "a stack's key beside the stack": (
        {"stacks/compose": "apps/notes"},
        "stacks.compose: must be a map, not text; if it belongs to the name above it, indent it "
        "further; otherwise write {file: …}",
    ),
    "a stack beside the stacks": (
        {"notes": {"compose": "apps/notes"}},
        "notes: unknown key; if it is a stack, indent it under cloudlet:stacks",
    ),
    "a stack beside the stacks, with a name like a setting's": (
        {"games": {"compose": "apps/games"}},
        "games: unknown key; if it is a stack, indent it under cloudlet:stacks",
    ),
    "a phone beside the phones": (
        {"phone-5": {"address": "192.168.8.15"}},
        "phone-5: unknown key; if it is a phone, indent it under cloudlet:phones",
    ),
    "text for a wifi, with a space": (
        {"wifi": "my wifi"},
        "wifi: must be a map, not text; write {ssid: 'my wifi'}",
    ),
    "text for a login": (
        {"ssh": "cloudlet"},
        "ssh: must be a map, not text; write {user: …, privateKeyFile: …}",
    ),
    "list for a registry": (
        {"registry": ["phone-1"]},
        "registry: must be a map, not a list; write {phone: …}",
    ),
    "text for what needs nothing": (
        {"engine": "docker"},
        "engine: must be a map (key: value), not text; its keys are checkUpdates, exchangeNames, "
        "logMaxFiles, logMaxSize, registryMirror, watchdog",
    ),
    "number for text": (
        {"stacks/web/variables": {"REPLICAS": 3}},
        "stacks.web.variables.REPLICAS: must be text, not a number; write it in quotes, "
        "or add `--type string` to `pulumi config set`",
    ),
    "a variable without a value": (
        {"stacks/web/variables": {"PREFIX": None}},
        'stacks.web.variables.PREFIX: is empty; write "" for an empty text, or remove this setting',
    ),
    "a label without a value": (
        {"phones/phone-1/labels": {"shelf": None}},
        "phones.phone-1.labels.shelf: is empty; write a value, or remove this setting",
    ),
    "a date for text": (
        {"stacks/web/variables": {"TAG": "2026-01-15 00:00:00 +0000 UTC"}},
        "stacks.web.variables.TAG: is a date in YAML, not text; write it in quotes, as in "
        '"2026-01-15"',
    ),
    "a time for text": (
        {"phones/phone-1/labels": {"bought": "2026-01-15 10:30:00.5 +0100 CET"}},
        "phones.phone-1.labels.bought: is a date in YAML, not text; write it in quotes",
    ),
    "true for text": (
        {"phones/phone-1/labels": {"storage": True}},
        "phones.phone-1.labels.storage: must be text, not true or false; write it in quotes, "
        "or add `--type string` to `pulumi config set`",
    ),
    "text for number": (
        {"phones/phone-1/ssh": {"host": "127.0.0.1", "port": "2201"}},
        "phones.phone-1.ssh.port: must be a whole number, not text; write it without quotes",
    ),
    "temperature in Fahrenheit": (
        {"battery": {"drainAbove": 131}},
        "battery.drainAbove: 131 is too large; write 100 or less. It is the temperature in °C "
        "above which a phone's services move to other phones, until the battery is 10 °C cooler; "
        "100 switches this off. The default is 55",
    ),
    "ceiling as a fraction": (
        {"battery": {"ceiling": 0.8}},
        "battery.ceiling: must be a whole number. It is the percentage at which phones stop "
        "charging, if they have a switch that passes its test; 100 switches this off. "
        "The default is 80",
    ),
    "fraction for whole number": (
        {"engine": {"logMaxFiles": 1.5}},
        "engine.logMaxFiles: must be a whole number",
    ),
    "text for list": ({"cleanup": "images"}, "cleanup: must be a list, as in [a, b], not text"),
    "phone with nothing under it": (
        {"phones/phone-2": None},
        "phones.phone-2: is empty; write a value, or remove this setting",
    ),
    "key with nothing under it": (
        {"stacks": ""},
        "stacks: is empty; write a value, or remove this setting",
    ),
    "invalid JSON": (
        {"engine": '{"logMaxSize": "5m"'},
        "engine: is not valid JSON: Expecting ',' delimiter",
    ),
    "name doubled in JSON text": (
        {"engine": '{"logMaxFiles": 1, "logMaxFiles": 2}'},
        "engine: 'logMaxFiles' is given twice",
    ),
    "user of ssh": (
        {"ssh/user": "Cloud Let"},
        "ssh.user: 'Cloud Let' is not a user name; use lower-case letters, digits, - and _",
    ),
    "ssh missing": (
        {"ssh": GONE},
        "ssh: is missing: how cloudlet logs in to the phones, as in {user: cloudlet, "
        "privateKeyFile: ~/.ssh/id_ed25519}",
    ),
    "public key for private": (
        {"ssh/privateKeyFile": "id.pub"},
        "ssh.privateKeyFile: 'id.pub' is the public key; write the private one, 'id'",
    ),
    "key for its path": (
        {"ssh/privateKeyFile": "-----BEGIN OPENSSH PRIVATE KEY-----\nb3Blb"},
        "ssh.privateKeyFile: contains the key itself; write the path of the file with the key",
    ),
    "no path of a key": (
        {"ssh/privateKeyFile": ""},
        "ssh.privateKeyFile: is empty; write the path of your private key, such as "
        "~/.ssh/id_ed25519",
    ),
    "name of a stack": (
        {"stacks/go coffee": {"file": "web.yml"}},
        f"stacks.'go coffee': {NAME_OF_STACK}",
    ),
    "stack file not there": (
        {"stacks/web/file": "stacks/wbe.yml"},
        (
            "stacks.web.file: there is no file 'stacks/wbe.yml'; write a path that starts at the "
            "folder of Pulumi.yaml"
        ),
    ),
    "stack file is a directory": (
        {"stacks/web/file": "."},
        (
            "stacks.web.file: there is no file '.'; write a path that starts at the folder of "
            "Pulumi.yaml"
        ),
    ),
    "no path of a stack file": (
        {"stacks/web/file": ""},
        "stacks.web.file: is empty; write a path like stacks/portainer.yml",
    ),
    "no file for a stack": (
        {"stacks/web": {}},
        "stacks.web.file: is missing: the compose file; the path starts at the folder of "
        "Pulumi.yaml, for example stacks/portainer.yml",
    ),
    "one file and several for a stack": (
        {"stacks/web/files": ["web.yml"]},
        "stacks.web: has both file and files; remove one of them",
    ),
    "no file among several": (
        {"stacks/web": {"files": []}},
        "stacks.web.files: is empty; write a value, or remove this setting",
    ),
    "one of several files not there": (
        {"stacks/web": {"files": ["web.yml", "more.yml"]}},
        (
            "stacks.web.files[1]: there is no file 'more.yml'; write a path that starts at the "
            "folder of Pulumi.yaml"
        ),
    ),
    "no path of one of several files": (
        {"stacks/web": {"files": ["web.yml", ""]}},
        "stacks.web.files[1]: is empty; write a path like stacks/portainer.yml",
    ),
    "name of a variable": (
        {"stacks/web/variables": {"A-B": "x"}},
        f"stacks.web.variables.A-B: {NAME_OF_VARIABLE}",
    ),
    "routing": ({"routing": "mehs"}, "routing: must be 'mesh' or 'host', not 'mehs'"),
    "entry address": (
        {"entryAddress": "localhost"},
        "entryAddress: 'localhost' is not an IPv4 address; write one like 192.168.8.12",
    ),
    "a floating address that a phone has": (
        {"floatingAddress": "192.168.8.11"},
        "floatingAddress: phone-1 already has 192.168.8.11; write an address of the phones' "
        "network that no machine has",
    ),
    "a floating address in a network that the phones cannot have": (
        {"floatingAddress": "10.0.0.200"},
        "floatingAddress: 10.0.0.200 is not in the phones' network; write an address of the "
        "phones' network that no machine has",
    ),
    "a floating address that is none": (
        {"floatingAddress": "192.168.8"},
        "floatingAddress: '192.168.8' is not an IPv4 address; write one like 192.168.8.12",
    ),
    "cleanup item": (
        {"cleanup": ["images", "wifi"]},
        "cleanup[1]: must be 'images' or 'volumes', not 'wifi'",
    ),
    "mirror without a scheme": (
        {"engine": {"registryMirror": "192.168.8.2:5000"}},
        "engine.registryMirror: is not an http or https URL; "
        "write one like http://192.168.8.2:5000",
    ),
    "mirror with an impossible port": (
        {"engine": {"registryMirror": "http://192.168.8.2:500000"}},
        "engine.registryMirror: is not an http or https URL; "
        "write one like http://192.168.8.2:5000",
    ),
    "mirror with a path": (
        {"engine": {"registryMirror": "http://192.168.8.2:5000/v2"}},
        "engine.registryMirror: must end after host and port, as in http://192.168.8.2:5000",
    ),
    "log size": (
        {"engine": {"logMaxSize": "5 Mbp"}},
        "engine.logMaxSize: '5 Mbp' is not a size; write one like 5m (k, m or g, 6 digits at most)",
    ),
    "log files": (
        {"engine": {"logMaxFiles": 0}},
        "engine.logMaxFiles: 0 is too small; write 1 or more",
    ),
    "duration": (
        {"swarm": {"certificateExpiry": "1 year"}},
        "swarm.certificateExpiry: '1 year' is not a duration; write one like 20s, 90m or 8760h",
    ),
    "certificate shorter than Swarm takes": (
        {"swarm": {"certificateExpiry": "59m59s"}},
        "swarm.certificateExpiry: '59m59s' is too short for Swarm; write 1h or more",
    ),
    "log size without end": (
        {"engine": {"logMaxSize": "9999999m"}},
        "engine.logMaxSize: '9999999m' is not a size; write one like 5m (k, m or g, 6 digits at "
        "most)",
    ),
    "mirror with a line's end": (
        {"engine": {"registryMirror": "http://a\nb"}},
        (
            "engine.registryMirror: 'http://a\\nb' contains a character that no host name may "
            "have; remove it"
        ),
    ),
    "lock file with a name too long": (
        {"lock": f"locks/{'a' * 300}.yml"},
        f"lock: 'locks/{'a' * 54}…' cannot be the name of a file",
    ),
    "lock file switched on": (
        {"lock": "true"},
        "lock: must be a path, not true or false; write one like stacks/lab.lock.yml",
    ),
    "lock file that is a stack's file": (
        {"lock": "./web.yml"},
        "lock: './web.yml' is a compose file of stacks.web; write the path of a new file, such as "
        "stacks/lab.lock.yml",
    ),
    "lock file that is a folder": (
        {"lock": "."},
        "lock: '.' is a folder; write the path of a new file, such as stacks/lab.lock.yml",
    ),
    "certificates that outlive everybody": (
        {"swarm": {"certificateExpiry": "99999999h"}},
        "swarm.certificateExpiry: '99999999h' is too long; write 876000h or less",
    ),
    "heartbeat too long": (
        {"swarm": {"heartbeat": "99999999999h"}},
        "swarm.heartbeat: '99999999999h' is too long; write 1h or less",
    ),
    "heartbeat too short": (
        {"swarm": {"heartbeat": "100ms"}},
        "swarm.heartbeat: '100ms' is too short for Swarm; write 1s or more",
    ),
    "data path port below Docker's": (
        {"swarm": {"dataPathPort": 80}},
        "swarm.dataPathPort: 80 is too small; write 1024 or more",
    ),
    "data path port above Docker's": (
        {"swarm": {"dataPathPort": 50000}},
        "swarm.dataPathPort: 50000 is too large; write 49151 or less",
    ),
    "negative token epoch": ({"tokenEpoch": -1}, "tokenEpoch: -1 is too small; write 0 or more"),
    "token epoch that is no number": (
        {"tokenEpoch": "soon"},
        "tokenEpoch: must be a whole number, not text",
    ),
    "address pool that is no network": (
        {"swarm": {"addressPool": "10.20.0.0"}},
        "swarm.addressPool: '10.20.0.0' is not a network; write one like 10.20.0.0/16",
    ),
    "address pool with host bits": (
        {"swarm": {"addressPool": "10.20.0.1/16"}},
        "swarm.addressPool: '10.20.0.1/16' is not a network's first address; write 10.20.0.0/16",
    ),
    "address pool over a phone": (
        {"swarm": {"addressPool": "192.168.0.0/16"}, "phones/phone-1/address": "10.1.2.3"},
        "swarm.addressPool: 192.168.0.0/16 contains the address of phone-2; choose a network "
        "that nothing else uses",
    ),
    "default address pool over phones": (
        {"phones/phone-1/address": "10.20.0.1", "phones/phone-2/address": "10.20.0.2"},
        "swarm.addressPool: 10.20.0.0/16 (the default) contains the addresses of phone-1 and "
        "phone-2; choose a network that nothing else uses",
    ),
    "address pool of loopback addresses": (
        {"swarm": {"addressPool": "127.16.0.0/16"}},
        "swarm.addressPool: 127.16.0.0/16 lies in 127.0.0.0/8, which no container can have; "
        "choose a private network such as 10.20.0.0/16",
    ),
    "address pool of everything": (
        {"swarm": {"addressPool": "0.0.0.0/0"}},
        "swarm.addressPool: 0.0.0.0/0 holds 0.0.0.0/8, which no container can have; "
        "choose a private network such as 10.20.0.0/16",
    ),
    "address pool of multicast addresses": (
        {"swarm": {"addressPool": "224.1.0.0/16"}},
        "swarm.addressPool: 224.1.0.0/16 lies in 224.0.0.0/4, which no container can have; "
        "choose a private network such as 10.20.0.0/16",
    ),
    "address pool of reserved addresses": (
        {"swarm": {"addressPool": "240.1.0.0/16"}},
        "swarm.addressPool: 240.1.0.0/16 lies in 240.0.0.0/4, which no container can have; "
        "choose a private network such as 10.20.0.0/16",
    ),
    "address pool beside the phones on their network": (
        {
            "swarm": {"addressPool": "192.168.8.128/25", "addressPoolMask": 26},
            "wifi/static": {"gateway": "192.168.8.1"},
        },
        "swarm.addressPool: 192.168.8.128/25 is part of the phones' own network, 192.168.8.0/24; "
        "choose a network that nothing else uses",
    ),
    "data on the port of swarm's gossip": (
        {"swarm": {"dataPathPort": 7946}},
        "swarm.dataPathPort: Swarm itself uses port 7946 on every phone; choose a different port, "
        "or remove the key to use 4789",
    ),
    "data on the managers' port": (
        {"swarm": {"dataPathPort": 2377}},
        "swarm.dataPathPort: Swarm itself uses port 2377 on every phone; choose a different port, "
        "or remove the key to use 4789",
    ),
    "networks larger than their pool": (
        {"swarm": {"addressPool": "10.30.0.0/20", "addressPoolMask": 16}},
        "swarm.addressPoolMask: a network with prefix length 16 does not fit into 10.30.0.0/20; "
        "write 20 or more",
    ),
    "wifi without a password": (
        {"wifiPassword": GONE},
        "wifiPassword: is missing, but wifi needs it; run make secret SET=wifiPassword STACK=<lab>",
    ),
    "wifi without a name": (
        {"wifi/ssid": ""},
        (
            "wifi.ssid: has 0 bytes, but a wifi's name has 1 to 32; write the name that the "
            "router shows"
        ),
    ),
    "wifi with a space at the end": (
        {"wifi/ssid": "cloudlet "},
        (
            "wifi.ssid: begins or ends with a space, which cloudlet does not support; rename the "
            "network"
        ),
    ),
    "wifi with a line's end": (
        {"wifi/ssid": "cloud\nlet"},
        "wifi.ssid: contains a line break, a tab or another invisible character; remove it",
    ),
    "static without a gateway": (
        {"wifi/static": {"prefix": 24}},
        "wifi.static.gateway: is missing: the router's IPv4 address, for example 192.168.8.1",
    ),
    "static with a gateway that is a phone": (
        {"wifi/static": {"gateway": "192.168.8.12"}},
        ("wifi.static.gateway: 192.168.8.12 is the address of phone-2; write the router's address"),
    ),
    "static on another network": (
        {"wifi/static": {"gateway": "192.168.8.1"}, "phones/phone-2/address": "192.168.9.12"},
        "phones.phone-2.address: 192.168.9.12 is not in 192.168.8.0/24, the network of "
        "wifi.static, so the phone could not reach its gateway; write an address in this network",
    ),
    "static with the network's own address": (
        {"wifi/static": {"gateway": "192.168.8.1"}, "phones/phone-2/address": "192.168.8.0"},
        "phones.phone-2.address: 192.168.8.0 is the network's own address of 192.168.8.0/24, "
        "which no phone can have; write a different address in this network",
    ),
    "static with the broadcast address": (
        {
            "wifi/static": {"gateway": "192.168.8.9", "prefix": 29},
            "phones/phone-1/address": "192.168.8.10",
            "phones/phone-2/address": "192.168.8.15",
        },
        "phones.phone-2.address: 192.168.8.15 is the broadcast address of 192.168.8.8/29, which "
        "no phone can have; write a different address in this network",
    ),
    "static with a gateway that is nobody's": (
        {"wifi/static": {"gateway": "192.168.8.255"}},
        "wifi.static.gateway: 192.168.8.255 is the broadcast address of 192.168.8.0/24; write "
        "the router's address",
    ),
    "static with a prefix that holds no phone": (
        {"wifi/static": {"gateway": "192.168.8.1", "prefix": 31}},
        "wifi.static.prefix: 31 is too large; write 30 or less",
    ),
    "wifi to forget is the one to join": (
        {"wifi/forget": ["cloudlet"]},
        (
            "wifi.forget: the phones join 'cloudlet', so they cannot forget it; remove it from the "
            "list"
        ),
    ),
    "wifi password too short": (
        {"wifiPassword": "1234567"},
        "wifiPassword: has 7 characters, but WPA needs 8 to 63, or 64 hexadecimal digits",
    ),
    "wifi password too long": (
        {"wifiPassword": "a" * 65},
        "wifiPassword: has 65 characters, but WPA needs 8 to 63, or 64 hexadecimal digits",
    ),
    "wifi password of 64 that are no key": (
        {"wifiPassword": "z" * 64},
        (
            "wifiPassword: has 64 characters, so WPA expects hexadecimal digits only; write a "
            "password of 8 to 63 characters"
        ),
    ),
    "wifi password that WPA cannot spell": (
        {"wifiPassword": "pässword"},
        (
            "wifiPassword: contains a character that WPA does not allow; use printable ASCII "
            "characters only"
        ),
    ),
    "wifi password with a blank at its end": (
        {"wifiPassword": "my-secure-password "},
        f"wifiPassword: {BLANKS}",
    ),
    "wifi password with a line's end": (
        {"wifiPassword": "my-secure-password\n"},
        f"wifiPassword: {BLANKS}",
    ),
    "password empty": (
        {"password": ""},
        "password: is empty; write a value, or remove this setting",
    ),
    "password that is a map": (
        {"password": '{"secur": "v1:abc"}'},
        "password: must be text, not a map",
    ),
    "secret that is a map": (
        {"secrets/PORTAINER_ADMIN_PASSWORD": {"secur": "v1:abc"}},
        "secrets.PORTAINER_ADMIN_PASSWORD: must be text, not a map",
    ),
    "secret empty": (
        {"secrets/POSTGRES_PASSWORD": ""},
        "secrets.POSTGRES_PASSWORD: is empty; write a value, or remove this setting",
    ),
    "name of a secret": (
        {"secrets/postgres-password": "x"},
        f"secrets.postgres-password: {NAME_OF_VARIABLE}",
    ),
    "password too long for Portainer": (
        {"secrets/PORTAINER_ADMIN_PASSWORD": "ü" * 37},
        (
            "secrets.PORTAINER_ADMIN_PASSWORD: has 74 bytes, but Portainer takes at most 72; "
            "write a shorter password"
        ),
    ),
    "password too short for Portainer": (
        {"secrets/PORTAINER_ADMIN_PASSWORD": "elevenchars"},
        (
            "secrets.PORTAINER_ADMIN_PASSWORD: has 11 characters, but Portainer needs at least 12; "
            "write a longer password"
        ),
    ),
}
