"""Runs jobs for many phones or images in parallel, so that one's error or timeout stops no other.

Each request of a job has its own timeout. A caller that can do without late answers also passes
``seconds``, which grow if a phone turns out to be slow (:mod:`.pace`).

Jobs run in daemon threads. Unlike a ThreadPoolExecutor's, these delay neither Ctrl-C nor the exit.
They lack Pulumi's context variables, so a job must not call its SDK.
"""

import time
from collections.abc import Callable, Hashable, Iterable, Mapping
from concurrent.futures import FIRST_COMPLETED, Future, wait
from functools import partial
from math import inf
from threading import Semaphore, Thread

from . import pace
from .ssh import Host, PhoneError

type Answers[K, T] = dict[K, T | PhoneError]

# Registries limit the concurrent requests of a client.
REGISTRY_LIMIT = 8


def in_background[T](job: Callable[[], T]) -> Callable[[], T]:
    """Starts ``job``. The returned function waits for its result, or raises its error."""
    return _start(job).result


def map_all[Item, T](work: Callable[[Item], T], items: Iterable[Item], limit: int = 64) -> list[T]:
    """Returns the results of ``work`` in the order of ``items``; ``limit`` jobs run at a time.
    Raises the first error, but only after all jobs have ended."""
    slots = Semaphore(limit)
    running: list[Future[T]] = []
    for item in items:
        slots.acquire()
        running.append(_start(partial(work, item)))
        running[-1].add_done_callback(lambda _: slots.release())
    wait(running)
    return [job.result() for job in running]


def gather[K: Hashable, T](
    jobs: Mapping[K, Callable[[], T]],
    seconds: float | Callable[[K], float],
    enough: Callable[[Answers[K, T]], bool] = lambda _answers: False,
) -> Answers[K, T]:
    """Returns the result or PhoneError of each job that ends within ``seconds``; the others go on.

    ``seconds`` may be a function that gives each job its own timeout. Returns early once the
    predicate ``enough`` accepts the answers so far.
    """
    running = {key: _start(job) for key, job in jobs.items()}
    started = time.monotonic()
    answers: Answers[K, T] = {}
    while running and not enough(answers):
        limit = max(map(seconds, running)) if callable(seconds) else seconds
        left = started + limit + pace.for_any_job() - time.monotonic()
        done, _ = wait(running.values(), None if left == inf else left, FIRST_COMPLETED)
        for key in [key for key in running if running[key] in done]:
            try:
                answers[key] = running.pop(key).result()
            except PhoneError as error:
                answers[key] = error
        if left <= 0:
            break
    return answers


def query_all[T](
    query: Callable[[Host], T],
    hosts: Mapping[str, Host],
    seconds: float = inf,
    late: str = "does not answer",
) -> Answers[str, T]:
    """Returns the result or the error of ``query`` for each phone, in the order of ``hosts``.
    A phone that times out gets a PhoneError with its name and the text ``late``."""
    answers = gather({name: partial(query, host) for name, host in hosts.items()}, seconds)
    return {name: answers.get(name, PhoneError(f"{name} {late}")) for name in hosts}


def query_reachable[T](
    query: Callable[[Host], T], hosts: Mapping[str, Host], seconds: float = inf
) -> dict[str, T]:
    """Runs :func:`query_all`, and returns only the successful results."""
    answers = query_all(query, hosts, seconds)
    return {name: answer for name, answer in answers.items() if not isinstance(answer, PhoneError)}


def _start[T](job: Callable[[], T]) -> Future[T]:
    future: Future[T] = Future()

    def run() -> None:
        try:
            future.set_result(job())
        except BaseException as error:  # noqa: BLE001  raised again in the thread that asks
            future.set_exception(error)

    Thread(target=run, daemon=True).start()
    return future
