"""A database whose file mounts nothing, on a phone whose `cleanup` is a setting."""

import pulumi

from components import Phone, Stack, Swarm

config = pulumi.Config()
name, settings = "phone-1", config.require_object("phones")["phone-1"]
cleanup = tuple(config.require("cleanup").split())
phone = Phone(name, password=config.require_secret("password"), cleanup=cleanup, **settings)
Stack("app", swarm=Swarm("main", managers=[phone]), file="unmounted.yml")
