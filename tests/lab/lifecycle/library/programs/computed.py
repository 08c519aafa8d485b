"""A program whose source names none of the files that its stack needs."""

import pulumi

from cloudlet import Phone, Stack, Swarm

config = pulumi.Config()
settings = config.require_object("phones")["phone-1"]
phone = Phone("phone-1", password=config.require_secret("password"), **settings)
swarm = Swarm("swarm", managers=[phone], backup=False)
for name in config.require_object("sites"):
    Stack(name, swarm=swarm, compose=f"apps/{name}", variables={"STAGE": config.require("stage")})
