"""Handles failover requests from other phones and from the user's computer.

Phones that run an older release send the same requests and parse the same replies, so changes must
be additive.
"""

from collections.abc import Sequence

from .agent import DATA, FENCE, SEARCH, TRANSFER, Agent
from .interfaces import FailoverError
from .lineage import Epoch
from .record import Record
from .state import ACTIVE


async def answer_phone(agent: Agent, caller: str, words: Sequence[str], stream: int) -> str:
    """Handles a failover request from the phone ``caller``, and returns the reply. A ``receive``
    request reads its snapshot from the file descriptor ``stream``."""
    node = agent.node
    record = node.machine.record
    if caller not in node.settings.fitting and caller not in (record.home, record.standby):
        raise FailoverError(f"{caller} may not run {node.settings.stack}")
    match words:
        case ["grant", *fields]:
            await _grant(agent, caller, _record(fields))
        case ["view", state]:
            return await _view(agent, caller, is_open=state == "open")
        case ["propose", *fields]:
            await node.world.swarm.propose(_record(fields))
        case ["learn", *fields]:
            await _learn(agent, _record(fields))
        case ["latest", *fields]:
            return await agent.replication.answer_latest(caller, _record(fields))
        case ["receive", snapshot] if snapshot.replace("-", "").isalnum():
            await agent.replication.answer_receive(caller, snapshot, stream)
        case ["images"]:
            return "\n".join(await node.world.swarm.images())
        case _:
            raise FailoverError("this is no request")
    return ""


async def answer_user(agent: Agent, words: Sequence[str]) -> str:
    """Handles a request from `up` or another cloudlet command, and returns the reply."""
    node, world = agent.node, agent.node.world
    await world.store.mount()
    match words:
        case ["report"]:
            return report(agent)
        case ["prepare"]:
            # Do everything that can fail before a service stops.
            node.errors.clear()
            await world.fence.check()
            if not world.store.has_live():
                await world.volumes.check_room_in_store()
            await world.store.make()
        case ["adopt", *fields]:
            await agent.live_data.adopt(_record(fields))
            world.scheduler.wake()
        case ["learn", *fields]:
            await _learn(agent, _record(fields))
        case ["want", phone, *fields]:
            await node.learn(_record(fields))
            node.errors.clear()
            node.machine.on_wanted(phone)
            world.scheduler.wake()
        case ["begin_generation", number] if number.isdecimal():
            # The takeover uses an older snapshot. A phone that returns with a newer one must not
            # mistake the next snapshot for its descendant.
            await world.memory.save_generation(int(number))
        case ["prepare_off"]:
            node.errors.clear()
            await world.volumes.check_room_on_disk()
        case ["remove_store"]:
            if world.store.has_live():
                stack = node.settings.stack
                raise FailoverError(f"the store of {stack} still has the data of its volumes")
            await world.store.remove()
            await world.volumes.remove_sealed()
        case ["movable"]:
            return await _movable(agent)
        case _:
            raise FailoverError("this is no request")
    return ""


def _record(fields: Sequence[str]) -> Record:
    if len(fields) != len(Record._fields) or not fields[0].isdecimal():
        raise FailoverError("this is no request")
    return Record(Epoch(fields[0]), *fields[1:])


async def _learn(agent: Agent, record: Record) -> None:
    await agent.node.learn(record)
    agent.node.world.scheduler.wake()


async def _grant(agent: Agent, caller: str, record: Record) -> None:
    """Grants the primary phone ``caller`` a lease to run the stack, or raises FailoverError."""
    node, machine = agent.node, agent.node.machine
    await node.learn(record)
    async with node.mutex:
        if not machine.on_lease_request(record, caller, node.now()):
            raise FailoverError
        if machine.hard.armed != record.epoch:
            await node.save(machine.arm())


async def _view(agent: Agent, caller: str, *, is_open: bool) -> str:
    swarm = agent.node.world.swarm
    record, nodes = await swarm.record(), await swarm.nodes()
    if is_open and record.home == caller:
        try:
            await swarm.label(caller)
        except FailoverError as error:
            # The caller still needs the record, and retries while no service runs.
            agent.log.append(str(error))
    return f"{record.text}\n{' '.join(['', *(f'{it}/{nodes[it]}' for it in nodes), ''])}"


async def _movable(agent: Agent) -> str:
    """Returns the stack's volume names, separated by spaces, if its standby phone can become the
    primary; otherwise an empty string. Works only on a Swarm manager."""
    settings, swarm = agent.node.settings, agent.node.world.swarm
    standby = (await swarm.record()).standby
    is_active = standby in settings.fitting and (await swarm.nodes()).get(standby) == ACTIVE
    return " ".join(settings.volumes) if is_active else ""


def report(agent: Agent) -> str:
    """Returns the failover status as ``name=value`` lines, for commands and for monitoring."""
    node, machine, settings = agent.node, agent.node.machine, agent.node.settings
    store, now, period = node.world.store, node.now(), settings.timers.period
    data = "snapshot" if agent.replication.latest() else "none"
    # A job that fails and starts again makes no progress.
    is_busy = any(now - began > period for began in agent.jobs.values())
    is_busy = is_busy or agent.replication.is_making_store
    facts = {
        "stack": settings.stack,
        "record": machine.record.text,
        "role": machine.role,
        "data": "live" if store.has_live() else data,
        "wanted": machine.soft.wanted,
        "open": "yes" if all(map(node.world.volumes.is_open, settings.volumes)) else "no",
        "lag": int(machine.lag(now)),
        "late": int(settings.timers.late),
        "took_over": int(now - machine.soft.took_over),
        "volumes": " ".join(settings.volumes),
        "fitting": " ".join(settings.fitting),
        "managers": " ".join(settings.managers),
        **{f"{job}.error": node.errors.get(job, "") for job in (DATA, SEARCH, TRANSFER, FENCE)},
        "looping": "yes" if now - agent.ticked < 3 * period else "no",
        "work": store.progress() if is_busy else 0,
        "log": " ".join(filter(None, agent.log[-3:])),
        **store.usage(),
    }
    return "\n".join(f"{name}={value}" for name, value in facts.items())
