"""A lab whose components get their names, parents and aliases from shape.json."""

import json
from pathlib import Path

import pulumi

from components import Phone, Stack, Swarm

config = pulumi.Config()
shape = json.loads(Path("shape.json").read_text())
site = pulumi.ComponentResource("team:index:Site", "site")


def declare(kind, first_name, **arguments):
    own = shape.get(first_name, {})
    # The text of an alias, as cloudlet advises it.
    aliases = [eval(it) for it in own.get("aliases", ())]
    opts = pulumi.ResourceOptions(parent=site if own.get("parent") else None, aliases=aliases)
    return kind(own.get("name", first_name), **arguments, opts=opts)


phones = [
    declare(Phone, name, password=config.require_secret("password"), **settings)
    for name, settings in config.require_object("phones").items()
]
swarm = declare(Swarm, "swarm", managers=phones[:1], workers=phones[1:])
variables = {"DB_PASSWORD": config.require_secret("dbPassword")}
declare(Stack, "shop", stack_name="shop", swarm=swarm, file="shop.yml", variables=variables)
