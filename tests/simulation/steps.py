"""Steps of the tests that cause one fault in a simulated lab."""


def strike(lab, fault, phone):
    end = fault(lab, phone)
    lab.swarm.on_fault()
    return lambda: (end(), lab.swarm.on_fault())


def until(lab, condition, seconds):
    for _ in range(seconds):
        if condition():
            return True
        lab.loop.run(1)
    return False


def homes(lab):
    return {record.home for record in lab.swarm.records[1:]}
