import pulumi

from cloudlet.program import deploy
from components import Stack

lab = deploy()
password = pulumi.Output.secret("plum-jam")
Stack("shop", swarm=lab.swarm, file="shop.yml", variables={"DB_PASSWORD": password})
