"""A lab's file has the phones, and the program has the applications."""

from cloudlet import Stack
from cloudlet.program import deploy

lab = deploy()
Stack("hello", swarm=lab.swarm, file="hello.yml")
Stack("shop", swarm=lab.swarm, file="shop.yml", secrets={"DB_PASSWORD": "of-the-shop"})
