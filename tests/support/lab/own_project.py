"""A user's own Pulumi project on a lab's phones."""

import shlex
import shutil
from functools import cached_property

import yaml

from cloudlet.toolchain.launchers import is_launcher
from tests.support.lab.access import PASSWORD
from tests.support.lab.harness import ROOT, cloudlet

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


class Team(Project):
    """Only `pulumi login` says where the state is, and the passphrase is the team's own."""

    @cached_property
    def exports(self):
        lines = self.lab._run(cloudlet("env")).ok().output.splitlines()
        return "\n".join(it for it in lines if it.startswith("export "))

    def attempt(self, line):
        script = f"""
            {self.exports}
            unset STACK PULUMI_BACKEND_URL PULUMI_CONFIG_PASSPHRASE_FILE
            export PULUMI_CREDENTIALS_PATH={self.folder.parent} PATH={self.environment}/bin:$PATH
            export PULUMI_CONFIG_PASSPHRASE=of-the-team CLOUDLET_BACKUP_PASSPHRASE=of-the-backup
            {self.finds_wheel}
            cd {shlex.quote(str(self.folder))}
            {line}
        """
        done = self.lab._run(["sh", "-ec", script])
        print(f"$ {line} ({done.seconds:.0f} s)\n{done.output}", flush=True)
        return done

    def run(self, line):
        return self.attempt(line).ok().output

    def up(self):
        return self.pulumi("up --yes --skip-preview")

    def list_phones(self, *names):
        file = self.folder / "Pulumi.own.yaml"
        content = yaml.safe_load(file.read_text())
        content["config"]["own:phones"] = {name: phones(self.lab)[name] for name in names}
        file.write_text(yaml.safe_dump(content))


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
