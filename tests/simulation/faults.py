"""What can happen to a lab. Each fault strikes a phone, and returns the function that ends it.

``LASTING`` faults may stay for good: the phones must then do without that phone.
"""

from .lab import COMPUTER
from .phone import RESPAWN_SECONDS


def power_cut(lab, phone):
    phone.cut_power()
    return phone.boot


def power_cut_of_all(lab, _):
    phones = [*lab.phones.values()]
    for phone in phones:
        phone.cut_power()

    def end():
        for phone in phones:
            lab.loop.later(40 * lab.random(), _changing, lab, phone, phone.boot)

    return end


def freeze(lab, phone):
    phone.freeze()
    return phone.thaw


def _cut(lab, links):
    for link in links:
        lab.cuts[link] = lab.cuts.get(link, 0) + 1

    def end():
        for link in links:
            lab.cuts[link] -= 1
            if not lab.cuts[link]:
                del lab.cuts[link]

    return end


def _links(lab, name):
    return [(name, other) for other in (*lab.phones, COMPUTER) if other != name]


def wifi_drop(lab, phone):
    return _cut(lab, _links(lab, phone.name))


def router_reboot(lab, _):
    return _cut(lab, [link for name in lab.phones for link in _links(lab, name)])


def broken_link(lab, phone):
    others = [name for name in lab.phones if name != phone.name]
    return _cut(lab, [(phone.name, lab.chance.choice(others or [COMPUTER]))])


def election(lab, _):
    lab.swarm.election_end = lab.loop.now + 5 + 25 * lab.random()


def late_proposal(lab, phone):
    """The phone is off the wifi until a standby would propose, and Raft holds all proposals back.
    They commit when the phone has returned for a while, and has dropped off again."""
    swarm, ends = lab.swarm, [wifi_drop(lab, phone)]
    swarm.holds_proposals = True

    def flap(drops):
        if drops:
            ends.append(wifi_drop(lab, phone))
            swarm.holds_proposals = False
        else:
            ends.pop()()
        swarm.on_fault()

    back = 115 + 30 * lab.random()
    for seconds, drops in ((back, False), (back + 60, True), (back + 100, False)):
        lab.loop.later(seconds, flap, drops)
    lab.unsteady_until = max(lab.unsteady_until, lab.loop.now + back + 100)


def dead_docker(lab, phone):
    phone.stop_docker()

    def end():
        phone.docker_runs = phone.docker_is_enabled

    return end


def swarm_leave(lab, phone):
    """As after a boot with a wrong clock: Docker answers, but the managers refuse the phone."""
    swarm = lab.swarm
    if phone.swarm_id != swarm.id or not swarm.survives_loss_of(phone.name):
        return None
    phone.swarm_id, left = "", swarm.id
    phone.stop_container()

    def end():
        if swarm.id == left and not phone.swarm_id:
            phone.swarm_id = left

    return end


def _availability(lab, phone, availability):
    known = lab.swarm.availability
    if phone.name in known:
        known[phone.name] = availability
        return lambda: known.update({phone.name: "active"})
    return None


def pause(lab, phone):
    return _availability(lab, phone, "pause")


def drain(lab, phone):
    return _availability(lab, phone, "drain")


def program_crash(lab, phone):
    phone.stop_program()
    lab.loop.later(RESPAWN_SECONDS, _changing, lab, phone, phone.start_program)


def stopped_program(lab, phone):
    phone.stop_program()
    return phone.start_program


def service_crash(lab, phone):
    phone.stop_container()


def slowness(lab, phone):
    phone.is_slow = True
    return lambda: setattr(phone, "is_slow", False)


def full_store(lab, phone):
    phone.store.is_full = True
    return lambda: setattr(phone.store, "is_full", False)


def no_clients(lab, _):
    lab.swarm.is_idle = True
    return lambda: setattr(lab.swarm, "is_idle", False)


def _changing(lab, phone, change):
    """A phone that the owner has replaced meanwhile does not return."""
    if lab.phones[phone.name] is phone:
        change()
        lab.swarm.on_fault()


LASTING = (power_cut, dead_docker, swarm_leave, pause, drain)
WEIGHTS = {
    power_cut: 6,
    late_proposal: 0.7,
    **dict.fromkeys((freeze, wifi_drop, broken_link), 3),
    **dict.fromkeys((dead_docker, swarm_leave, pause, drain, program_crash, election), 1.5),
    **dict.fromkeys((power_cut_of_all, router_reboot, stopped_program, service_crash), 1),
    **dict.fromkeys((slowness, full_store, no_clients), 1),
}
