"""A page at an address that moves between the managers."""

from tests.support.lab.harness import NAME, PHONES, Lab, LabNames

MANAGERS = PHONES[:3]
ADDRESS = LabNames(name=NAME).phone(1).address.rpartition(".")[0] + ".200"
PAGE = """
services:
  page:
    image: busybox:1
    command: sh -c 'mkdir -p /www && hostname >/www/index.html && exec httpd -f -p 8080 -h /www'
    hostname: "{{.Node.ID}}"
    ports: ["8080:8080"]
    stop_grace_period: 1s
"""


def holders(lab: Lab, phones: tuple[str, ...] = MANAGERS) -> list[str]:
    return [phone for phone in phones if ADDRESS in lab.on(phone, "ip -4 -o address show")]


def answers(lab: Lab) -> bool:
    """Whether a phone that never has the address reaches the page there."""
    asked = f"curl -s -o /dev/null --max-time 2 http://{ADDRESS}:8080/ && echo yes || echo no"
    return lab.on("phone-4", asked) == "yes\n"
