"""Runs lives of a lab, and prints the shortest failure of each kind."""

import argparse
import sys

from . import life, search


def main():
    parser = argparse.ArgumentParser(prog="python -m tests.simulation", description=__doc__)
    parser.add_argument("--seed", type=int, default=0, help="of the first life")
    parser.add_argument("--lives", type=int, default=1)
    parser.add_argument("--story", action="store_true", help="also tell a life that passes")
    options = parser.parse_args()
    if options.story:
        with search.wired() as wiring:
            one = life.Life(life.plan(options.seed), wiring)
            try:
                one.run()
            finally:
                print(one.told())
    result = search.search(range(options.seed, options.seed + options.lives), stops=False)
    for kind in dict.fromkeys(failure.kind for failure in result.failures):
        own = [failure for failure in result.failures if failure.kind == kind]
        seeds = " ".join(str(failure.plan.seed) for failure in own[:20])
        print(f"{search.shorten(own[0])}\n{len(own)} lives fail so: {seeds}\n")
    print(result.rate, dict(result.counts))
    return 1 if result.failures else 0


sys.exit(main())
