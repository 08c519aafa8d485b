"""Compares swarms, without what differs between two fresh deployments. Does no I/O."""

from collections.abc import Iterator, Mapping
from copy import deepcopy
from typing import Any

from components.compose.identifiers import IMAGE_CHANGE_LABEL, RUN_LABEL, SENT_LABEL, VOLUME_LABEL
from components.services.specs.docker_spec import OWN_HOST
from components.services.specs.update_order import with_written_order
from tests.support.lab import parity

Objects = dict[tuple[str, str], Any]
# Swarm chooses such a subnet if the file has none.
_FROM_THE_POOL = "10.20."
# What Docker fills in for a field that cloudlet does not send.
_DEFAULTS = {
    "service.TaskTemplate.Runtime": "container",
    "service.TaskTemplate.ContainerSpec.Isolation": "default",
    "service.TaskTemplate.RestartPolicy.Condition": "any",
    # What remains of an update for which cloudlet has chosen the order.
    "service.UpdateConfig.Parallelism": 1,
    "service.UpdateConfig.FailureAction": "pause",
    "service.UpdateConfig.Order": "stop-first",
}
_ENDED = ("complete", "shutdown", "failed", "rejected")


def objects(lists: Mapping[str, Any]) -> Objects:
    """Returns the swarm's objects by kind and name, from the lists of Docker's API."""
    names = {network["Id"]: network["Name"] for network in lists["networks"]}
    names |= {each["ID"]: each["Spec"]["Name"] for each in (*lists["secrets"], *lists["configs"])}
    names |= {external["ID"]: external["Name"] for external in lists.get("externals", ())}
    # Swarm has its own id for the phones' network, which only tasks reveal.
    for task in lists.get("tasks", ()):
        networks = (attachment["Network"] for attachment in task.get("NetworksAttachments", ()))
        names |= {each["ID"]: "host" for each in networks if each["Spec"]["Name"] == "host"}
    found: Objects = {}

    def add(kind: str, name: str, value: Any) -> None:
        # Swarm allows two networks with one name.
        found[kind, f"{name} (a second one)" if (kind, name) in found else name] = value

    for service in lists["services"]:
        spec = with_written_order(service["Spec"])
        # The ids of networks in the hash, and the earlier images, differ from lab to lab.
        own = (SENT_LABEL, IMAGE_CHANGE_LABEL)
        labels = {key: it for key, it in spec.get("Labels", {}).items() if key not in own}
        spec = spec | {"Labels": labels}
        add("service", spec["Name"], spec | {"TaskTemplate": _task(spec["TaskTemplate"], names)})
    for network in lists["networks"]:
        if network["Scope"] == "swarm" and not network.get("Ingress"):
            add("network", network["Name"], _network(network))
    for kind in ("secret", "config"):
        for content in lists[f"{kind}s"]:
            if _belongs_to_a_stack(content["Spec"]):
                add(kind, content["Spec"]["Name"], content["Spec"])
    return found


def differences(fresh: Objects, edited: Objects) -> list[str]:
    common = fresh.keys() & edited.keys()
    fields = parity.differences(*({key: side[key] for key in common} for side in (fresh, edited)))
    return [
        *(f"the {kind} {name} is missing" for kind, name in sorted(fresh.keys() - common)),
        *(f"the {kind} {name} is left over" for kind, name in sorted(edited.keys() - common)),
        *(
            f"{field.name}: {field.path} is {field.ours!r}, but {field.docker!r} in a fresh lab"
            for field in fields
            if not _is_default(field)
        ),
    ]


def faults(lists: Mapping[str, Any]) -> Iterator[str]:
    """Yields what shows that Swarm does not run what its specs say."""
    names = {service["ID"]: service["Spec"]["Name"] for service in lists["services"]}
    yield from task_faults(lists)
    for network in lists["networks"]:
        if network["Scope"] == "swarm" and not network["Driver"]:
            yield f"Swarm has not allocated the network {network['Name']}"
    for container in lists["containers"]:
        labels = container["Labels"]
        if labels.get("com.docker.swarm.service.id") not in (None, *names):
            yield f"a container of the removed {labels['com.docker.swarm.service.name']} still runs"
    yield from _unused_contents(lists)


def task_faults(lists: Mapping[str, Any]) -> Iterator[str]:
    """Yields the services whose tasks are not the ones that their specs ask for."""
    for service in lists["services"]:
        spec = service["Spec"]
        name, template = spec["Name"], spec["TaskTemplate"]
        own = [task for task in lists["tasks"] if task["ServiceID"] == service["ID"]]
        tasks = _live_tasks({"tasks": own})
        states = [(task["Status"]["State"], task["Status"].get("Err")) for task in tasks]
        wanted = _wanted_tasks(spec, len(lists["nodes"]))
        if len(tasks) not in wanted or any(state != "running" for state, _ in states):
            yield f"{name} needs {' or '.join(map(str, wanted))} running tasks, and has {states}"
        elif any(_runtime_part(task["Spec"]) != _runtime_part(template) for task in tasks):
            yield f"a task of {name} has an old spec"
        if "ReplicatedJob" in spec["Mode"] and not any(
            task["Status"]["State"] == "complete"
            and task["Spec"]["ContainerSpec"] == template["ContainerSpec"]
            for task in own
        ):
            yield f"the job {name} has not completed with its spec"


def failed_updates(lists: Mapping[str, Any], before: Mapping[str, Any]) -> Iterator[str]:
    """A rollback that had ended ``before`` the `up` stays in a service whose edit was reverted."""
    earlier = {service["ID"]: service.get("UpdateStatus") for service in before["services"]}
    for service in lists["services"]:
        update = service.get("UpdateStatus", {})
        state = update.get("State", "")
        if state == "rollback_completed" and update == earlier.get(service["ID"]):
            continue
        if "rollback" in state or state == "paused":
            yield f"the last update of {service['Spec']['Name']} has the state {state}"


def running_services(lists: Mapping[str, Any]) -> set[str]:
    tasks = (task for task in _live_tasks(lists) if task["Status"]["State"] == "running")
    ids = {task["ServiceID"] for task in tasks}
    return {service["Spec"]["Name"] for service in lists["services"] if service["ID"] in ids}


def unchanged_services(old: Objects, new: Objects) -> set[str]:
    """Returns the services that two fresh deployments have alike, with all that they use."""

    def is_same(key: tuple[str, str]) -> bool:
        return old.get(key) == new.get(key)

    services = {name: spec for (kind, name), spec in new.items() if kind == "service"}
    return {
        name
        for name, spec in services.items()
        if is_same(("service", name)) and all(map(is_same, _used_objects(spec)))
    }


def restarted_services(before: Mapping[str, Any], after: Mapping[str, Any]) -> set[str]:
    """Returns the services that have lost a task."""
    names = {service["ID"]: service["Spec"]["Name"] for service in before["services"]}
    remaining = {task["ID"] for task in _live_tasks(after)}
    return {names[task["ServiceID"]] for task in _live_tasks(before) if task["ID"] not in remaining}


def services_with_new_hosts(before: Mapping[str, Any], after: Mapping[str, Any]) -> set[str]:
    """Returns the services whose entries for /etc/hosts have changed."""

    def hosts(lists: Mapping[str, Any]) -> dict[str, Any]:
        specs = (service["Spec"] for service in lists["services"])
        return {spec["Name"]: spec["TaskTemplate"]["ContainerSpec"].get("Hosts") for spec in specs}

    old = hosts(before)
    return {name for name, lines in hosts(after).items() if lines != old.get(name)}


def changes(before: Mapping[str, Any], after: Mapping[str, Any]) -> list[str]:
    """Returns the kind and name of each object that differs between two looks at a swarm."""
    changed = _identities(before) ^ _identities(after)
    return sorted({" ".join(line.split()[:2]) for line in changed})


def _identities(lists: Mapping[str, Any]) -> set[str]:
    """Returns a line for each object and task. Any change of the swarm changes one of them."""
    names = {service["ID"]: service["Spec"]["Name"] for service in lists["services"]}
    return {
        *(
            f"{kind}: {each['Spec']['Name']} {each['ID']} {each['Spec']} {each.get('JobStatus')}"
            for kind in ("services", "secrets", "configs")
            for each in lists[kind]
            if _belongs_to_a_stack(each["Spec"]) or kind == "services"
        ),
        *(f"networks: {network['Name']} {network['Id']}" for network in lists["networks"]),
        *(f"tasks: {names.get(task['ServiceID'])} {task['ID']}" for task in _live_tasks(lists)),
        *(f"nodes: {node['Spec']}" for node in lists["nodes"]),
    }


def node_labels(lists: Mapping[str, Any]) -> set[str]:
    """Returns the phones' labels. Those of volumes stay as long as the data, by design."""
    return {
        f"{key}={value}"
        for node in lists["nodes"]
        for key, value in node["Spec"]["Labels"].items()
        if not key.startswith(VOLUME_LABEL)
    }


def _unused_contents(lists: Mapping[str, Any]) -> Iterator[str]:
    used = {key for service in lists["services"] for key in _used_objects(service["Spec"])}
    for kind in ("secret", "config"):
        for spec in (content["Spec"] for content in lists[f"{kind}s"]):
            if (kind == "secret" or _belongs_to_a_stack(spec)) and (kind, spec["Name"]) not in used:
                yield f"no service uses the {kind} {spec['Name']}"


def _used_objects(service: Mapping[str, Any]) -> Iterator[tuple[str, str]]:
    task = service["TaskTemplate"]
    for attachment in task.get("Networks") or ():
        yield "network", attachment["Target"]
    for kind in ("Secret", "Config"):
        for mount in task["ContainerSpec"].get(f"{kind}s") or ():
            yield kind.lower(), mount[f"{kind}Name"]


def _belongs_to_a_stack(spec: Mapping[str, Any]) -> bool:
    """cloudlet keeps records, such as the lab's lock, in configs without a stack."""
    return parity.NAMESPACE in (spec.get("Labels") or {}) or spec["Name"].startswith("site")


def _wanted_tasks(spec: Mapping[str, Any], phones: int) -> range:
    if "Global" in spec["Mode"]:
        is_constrained = spec["TaskTemplate"].get("Placement", {}).get("Constraints")
        return range(1 if is_constrained else phones, phones + 1)
    replicas = spec["Mode"].get("Replicated", {}).get("Replicas", 0)
    return range(replicas, replicas + 1)


def _live_tasks(lists: Mapping[str, Any]) -> list[Any]:
    return [task for task in lists["tasks"] if task["DesiredState"] not in (*_ENDED, "remove")]


def _runtime_part(task: Mapping[str, Any]) -> list[Any]:
    """Swarm keeps a task whose phone meets new constraints."""
    return [task.get(key) for key in ("ContainerSpec", "Networks", "Resources")]


def _is_default(field: parity.Difference) -> bool:
    return field.docker == parity.ABSENT and field.ours in (0, _DEFAULTS.get(field.path))


def _task(template: Mapping[str, Any], names: Mapping[str, str]) -> dict[str, Any]:
    task = deepcopy(dict(template))
    # Counts forced restarts.
    task.pop("ForceUpdate", None)
    # The mocks know neither the image's digest nor its platforms.
    task.get("Placement", {}).pop("Platforms", None)
    container = task["ContainerSpec"]
    container["Image"] = container["Image"].partition("@")[0].removeprefix("docker.io/library/")
    # The time from which a scheduled job counts its runs.
    container.get("Labels", {}).pop(RUN_LABEL, None)
    # By design, a running service gets a new hostname's entry only at its next update.
    container["Hosts"] = [line for line in container.get("Hosts", ()) if OWN_HOST not in line]
    for attachment in task.get("Networks", ()):
        attachment["Target"] = names.get(attachment["Target"], attachment["Target"])
    for kind in ("Secret", "Config"):
        for mount in container.get(f"{kind}s", ()):
            # The mocks give an external object its id as its name.
            for key in (f"{kind}ID", f"{kind}Name"):
                mount[key] = names.get(mount[key], mount[key])
    return task


def _network(network: Mapping[str, Any]) -> dict[str, Any]:
    subnets = [pool["Subnet"] for pool in network["IPAM"].get("Config") or ()]
    return {key: network.get(key) for key in ("Driver", "Attachable", "Internal", "Labels")} | {
        "Subnets": [subnet for subnet in subnets if not subnet.startswith(_FROM_THE_POOL)]
    }
