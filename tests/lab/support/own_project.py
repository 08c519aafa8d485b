"""A user's own Pulumi project on a lab's phones."""

import shlex
import shutil

import yaml

from cloudlet.toolchain.launchers import is_launcher
from tests.lab.support.access import PASSWORD
from tests.lab.support.harness import ROOT, cloudlet

PROGRAMS = ROOT / "tests/lab/lifecycle/library/programs"
SECRET = "it's {{ a }} $ecret-Zq81"


class Project:
    """A Pulumi project with a state of its own. The checkout only lends Pulumi and its plugins."""

    stack = "own"

    def __init__(self, lab, environment, folder):
        self.lab, self.environment, self.folder = lab, environment, folder
        self.output = ""
        shutil.copytree(PROGRAMS, folder)

    def create(self, config, name="own", **secrets):
        runtime = {"name": "python", "options": {"virtualenv": str(self.environment)}}
        (self.folder / "Pulumi.yaml").write_text(yaml.safe_dump({"name": name, "runtime": runtime}))
        config = {f"{name}:{key}": value for key, value in config.items()}
        (self.folder / f"Pulumi.{self.stack}.yaml").write_text(yaml.safe_dump({"config": config}))
        self.pulumi(f"stack init {self.stack}")
        self.set_secrets(password=PASSWORD, **secrets)

    def set_secrets(self, **secrets):
        self.pulumi(
            "config set-all " + shlex.join(f"--secret={key}={it}" for key, it in secrets.items())
        )

    def use(self, program):
        shutil.copy(PROGRAMS / program, self.folder / "__main__.py")

    @property
    def finds_wheel(self):
        """A line of shell for the checkout's stand-in of Pulumi's language host, which runs each
        program with the checkout's Python instead of the project's."""
        host = ROOT / ".cloudlet/bin/pulumi-language-python"
        if not (host.is_file() and is_launcher(host)):
            return ""
        (packages,) = self.environment.glob("lib/*/site-packages")
        return f"export PYTHONPATH={shlex.quote(str(packages))}"

    def run(self, line):
        script = f"""
            eval "$({shlex.join(cloudlet("env"))})"
            export PULUMI_BACKEND_URL={self.folder.parent.as_uri()}
            {self.finds_wheel}
            cd {shlex.quote(str(self.folder))}
            {line}
        """
        output = self.lab._run(["sh", "-ec", script]).ok().output
        self.output += output
        return output

    def pulumi(self, words):
        return self.run(f"pulumi {words}")


def login(lab):
    ssh = lab.value("ssh")
    return {"user": ssh["user"], "key_file": str(ROOT / ssh["privateKeyFile"])}


def phones(lab):
    return {
        name: {
            "address": phone["address"],
            "ssh_host": phone["ssh"]["host"],
            "ssh_port": phone["ssh"]["port"],
            "routing": "host",
            "registry_mirror": lab.value("engine")["registryMirror"],
            **login(lab),
        }
        for name, phone in lab.value("phones").items()
    }


def inside(lab, phone, service, command):
    task = f"$(docker ps -q -f name={service})"
    return lab.on(phone, f"docker exec {task} {command} 2>&1 || true").strip()
