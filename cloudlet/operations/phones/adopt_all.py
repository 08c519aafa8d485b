"""`adopt --all`: adopts all phones on USB. Phones that are plugged in together form a batch."""

import platform
import select
import sys
import threading
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from functools import partial

from cloudlet.operations import passphrase
from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import own_values
from cloudlet.operations.plural import count_of
from cloudlet.operations.prompts import confirm
from cloudlet.operations.pulumi_cli import PulumiStack
from cloudlet.terminal.tables import table
from components.base.errors import CloudletError
from components.base.polling import Deadline, clock
from components.phones import stock_pin
from components.project.hints import hint
from components.remote.parallel import gather
from components.remote.ssh import Host, UnreachableError, load_key
from components.state import state_edits

from . import adopt, cabled_phone, cables, contact_settings, free_places, stock_image
from .adoption import Adoption, PendingWrite
from .cabled_phone import CabledPhone
from .cables import Cable
from .progress_lines import progress_lines
from .stock_image import Traits

# A batch is complete when no cable has been connected for this long. That also covers the second
# for which a booting phone disconnects.
QUIET_SECONDS = 5.0
# A loose cable reconnects endlessly. It must not keep the other phones, or a script, waiting.
BATCH_TIMEOUT_SECONDS = 30.0
MAX_UNATTENDED_BATCHES = 3
# An unreachable phone may still be booting, so it is retried at this interval.
RETRY_SECONDS = 10.0
_PROBE_TIMEOUT_SECONDS = 120.0
_POLL_SECONDS = 0.1
_PULLED = "its cable was pulled; connect it again"


def adopt_all(stack: PulumiStack, echo: Callable[[str], None], *, yes: bool) -> None:
    """Adopts the connected phones. On a terminal, it then waits for more, until Enter.

    Raises:
        OperationError: a phone is not adopted, a setting is missing, or the user declined.
    """
    if sys.platform != "linux":
        raise OperationError(
            "cloudlet can find phones on USB only on Linux; connect one phone at a time, and run "
            f"`{hint('adopt', phone='phone-1')}`"
        )
    run = _AdoptAll(stack, echo, yes=yes)
    run.read_lab()
    batch = cables.find()
    # WSL sees a USB device only if it is forwarded with usbipd.
    if not batch and "microsoft" in platform.release().lower():
        raise OperationError(
            "WSL sees no phone on USB, because Windows keeps USB devices to itself; connect one "
            f"phone at a time, and run `{hint('adopt', phone='phone-1')}`"
        )
    if not batch and not sys.stdin.isatty():
        raise OperationError(
            "no phone with postmarketOS is on USB; switch the phones on, and use cables that carry "
            "data"
        )
    run.adopt(batch)
    batches = 1
    while (sys.stdin.isatty() or batches < MAX_UNATTENDED_BATCHES) and (batch := run.next_batch()):
        batches += 1
        run.read_lab()
        run.adopt(batch)
    run.end()


class _BatchTimer:
    """Tells when the user has finished connecting a batch of phones."""

    def __init__(self, connected: Iterable[Cable]) -> None:
        self._connected = set(connected)
        self._complete_at = self._timeout_at = clock.now()

    def observe(self, connected: Sequence[Cable]) -> bool:
        """Notes which cables are connected now, and returns whether the batch is complete."""
        now = clock.now()
        if set(connected) != self._connected:
            self._connected = set(connected)
            begins_batch = now >= self._complete_at
            if begins_batch:
                self._timeout_at = now + BATCH_TIMEOUT_SECONDS
            self._complete_at = min(now + QUIET_SECONDS, self._timeout_at)
        return now >= self._complete_at


def _await_enter(seconds: float) -> bool:
    """Returns whether the user presses Enter within this time."""
    readable, _, _ = select.select([sys.stdin], [], [], seconds)
    if readable:
        sys.stdin.readline()
    return bool(readable)


class _AdoptAll:
    """One run of `adopt --all`. It remembers which phones were seen, were adopted or failed."""

    def __init__(self, stack: PulumiStack, echo: Callable[[str], None], *, yes: bool) -> None:
        self._stack, self._echo, self._yes = stack, echo, yes
        # The name of each cable's phone; empty if it is not adopted.
        self._seen: dict[Cable, str] = {}
        self._retry_at: dict[Cable, Deadline] = {}
        # Host keys for which the user has answered yes.
        self._allowed: set[str] = set()
        # The USB ports of failed phones, by host key, or by port if no key is known.
        self._failed: dict[str, str] = {}
        self._adopted: set[str] = set()
        self._prompt_is_last = False

    def read_lab(self) -> None:
        """Rereads the lab config, so the user can fix a password before adding more phones."""
        self._settings = settings = contact_settings.read(own_values(self._stack))
        if settings.wifi is None:
            raise OperationError(
                "wifi: is missing, but cloudlet needs it to give the phones addresses; write "
                "cloudlet:wifi: {ssid: …} into the lab's file"
            )
        load_key(adopt.host_on_cable(settings, "", cables.PHONE).key_file)
        adopt.require_usable_key(settings)
        self._is_public = passphrase.is_public(self._stack)
        state = self._stack.read_state()
        contacted = state_edits.contacted_host_keys(state)
        self._keys = contacted | state_edits.host_keys(state) | settings.host_keys

    def adopt(self, batch: Sequence[Cable]) -> None:
        phones, problems = self._probe(batch)
        jobs = self._plan(phones, problems)
        if not phones and not problems:
            return
        self._prompt_is_last = False
        self._list(batch, phones, jobs, problems)
        keys = {job.phone.host.host_key for job in jobs}
        if not keys <= self._allowed:
            confirm(
                f"cloudlet will send the phones' password and the wifi password to "
                f"{count_of(len(jobs), 'phone')}. Continue only if all devices in this list are "
                "yours.",
                yes=self._yes,
            )
            self._allowed |= keys
        self._run(jobs)
        self._finish_stock_images(jobs)

    def next_batch(self) -> list[Cable]:
        """Waits for newly plugged-in phones, and returns them; an empty list ends the command."""
        at_terminal = sys.stdin.isatty()
        if at_terminal and not self._prompt_is_last:
            self._echo("Connect the next phones, or press Enter to end.")
            self._prompt_is_last = True
        timer = _BatchTimer(self._seen)
        while True:
            present = cables.find()
            is_complete = timer.observe(present)
            self._forget_unplugged(present)
            if is_complete:
                batch = self._waiting_cables(present, with_retries=at_terminal)
                # Without a terminal, nobody is there to connect more phones.
                if batch or not at_terminal:
                    return batch
            if not at_terminal:
                clock.sleep(_POLL_SECONDS)
            elif _await_enter(_POLL_SECONDS):
                return []

    def _forget_unplugged(self, present: Sequence[Cable]) -> None:
        unplugged = [cable for cable in self._seen if cable not in present]
        for cable in unplugged:
            if name := self._seen.pop(cable):
                self._echo(f"you unplugged {name} (USB port {cable.port})")

    def _waiting_cables(self, present: Sequence[Cable], *, with_retries: bool) -> list[Cable]:
        """Returns the new cables, and optionally those whose phone is due for another try."""
        due: list[Cable] = []
        if with_retries:
            due = [cable for cable, deadline in self._retry_at.items() if deadline.expired]
        return [cable for cable in present if cable not in self._seen or cable in due]

    def end(self) -> None:
        self._echo(f"adopted {count_of(len(self._adopted), 'phone')}")
        if self._failed:
            raise OperationError(
                f"could not adopt {count_of(len(self._failed), 'phone')} (USB port "
                f"{', '.join(self._failed.values())}); remove the cause, and run "
                f"`{hint('adopt', all=True)}` again"
            )
        taken = {*self._keys, *self._adopted}
        if free := [name for name in self._settings.phones if name not in taken]:
            self._echo(f"not yet adopted, but in {self._stack.file.name}: {', '.join(free)}")
        else:
            addresses = adopt.addresses_of(contact_settings.read(own_values(self._stack)))
            next_step = adopt.advise(self._stack, self._stack.read_state(), addresses)
            self._echo(f"You can remove the cables. {next_step}")

    def _probe(self, batch: Sequence[Cable]) -> tuple[dict[Cable, CabledPhone], dict[Cable, str]]:
        """Identifies the phones on USB. Returns the reachable ones, and the new errors."""
        probes = {
            cable: partial(cabled_phone.probe, cable, self._settings, self._keys) for cable in batch
        }
        answers = gather(probes, _PROBE_TIMEOUT_SECONDS)
        phones: dict[Cable, CabledPhone] = {}
        problems: dict[Cable, str] = {}
        for cable in batch:
            late = UnreachableError(f"the phone at USB port {cable.port} answers too slowly")
            answer = answers.get(cable, late)
            self._seen[cable] = ""
            was_unreachable = self._retry_at.pop(cable, None) is not None
            if isinstance(answer, CabledPhone):
                phones[cable] = answer
                self._failed.pop(cable.port, None)
                continue
            self._failed[cable.port] = cable.port
            if isinstance(answer, UnreachableError):
                self._retry_at[cable] = Deadline(RETRY_SECONDS)
            if not (was_unreachable and cable in self._retry_at):
                problems[cable] = str(answer)
        return phones, problems

    def _plan(
        self, phones: Mapping[Cable, CabledPhone], problems: dict[Cable, str]
    ) -> list[Adoption]:
        """Assigns names and IP addresses to new phones. Adds any failures to ``problems``."""
        settings = self._settings
        static = settings.wifi is not None and settings.wifi.static is not None
        names = free_places.free_names(settings, self._keys)
        addresses = free_places.free_addresses(settings)
        shown = Counter(phone.host.host_key for phone in phones.values())
        jobs: list[Adoption] = []
        for cable, phone in phones.items():
            key, where = phone.host.host_key, f"the phone at USB port {cable.port}"
            if phone.finished:
                self._seen[cable] = phone.host.name
                self._failed.pop(key, None)
                continue
            if shown[key] > 1:
                problems[cable] = f"{where} has another phone's host key. {cabled_phone.COPIED}"
            else:
                name = phone.host.name if phone.known else next(names)
                fixed = (settings.address_of(name) or next(addresses, None)) if static else None
                if fixed or not static:
                    named = replace(phone, host=replace(phone.host, name=name))
                    jobs.append(Adoption(cable=cable, phone=named, fixed=fixed))
                    continue
                problems[cable] = (
                    f"{where} gets no address, because the network has none after the highest "
                    f"one in the lab's file; write phones.{name}.address there"
                )
            self._failed[cable.port] = cable.port
        return jobs

    def _list(
        self,
        batch: Sequence[Cable],
        phones: Mapping[Cable, CabledPhone],
        jobs: Sequence[Adoption],
        problems: Mapping[Cable, str],
    ) -> None:
        rows: dict[Cable, tuple[str, ...]] = dict.fromkeys(
            problems, ("-", "-", "cannot be adopted")
        )
        for cable, phone in phones.items():
            if phone.finished:
                address = self._settings.address_of(phone.host.name) or "-"
                rows[cable] = (phone.host.name, address, "already adopted")
        for job in jobs:
            state = "adopt again" if job.phone.known else "new"
            rows[job.cable] = (job.name, job.fixed or "by DHCP", state)
        listed = [(cable.port, cable.model, *rows[cable]) for cable in batch if cable in rows]
        for line in table([("USB PORT", "MODEL", "NAME", "ADDRESS", "STATE"), *listed]):
            self._echo(line)
        # A killed run may not have said this.
        for phone in phones.values():
            if phone.finished and stock_pin.file_of(phone.host).exists():
                self._echo(stock_pin.describe_saved(phone.host))
        for problem in problems.values():
            self._echo(problem)

    def _run(self, jobs: Sequence[Adoption]) -> None:
        for job in jobs:
            # A daemon thread, because it retries for minutes if its cable is pulled.
            threading.Thread(target=self._work, args=(job,), daemon=True).start()
        width = max((len(job.name) for job in jobs), default=0)
        with progress_lines(len(jobs), self._echo) as show:
            while jobs:
                present = cables.find()
                for job in jobs:
                    job.pulled = job.pulled or (not job.address and job.cable not in present)
                running = [job for job in jobs if not (job.ended or job.pulled)]
                show([f"{job.name:{width}}  {job.status}" for job in jobs])
                if not running:
                    break
                self._write(running)
                clock.sleep(_POLL_SECONDS)
        for job in jobs:
            self._note(job)

    def _write(self, running: Sequence[Adoption]) -> None:
        waiting = [job.entry for job in running if job.entry and not job.entry.written.done()]
        is_due = all(job.entry for job in running) or any(
            entry.deadline.expired for entry in waiting
        )
        if not is_due:
            return
        try:
            if values := {path: text for entry in waiting for path, text in entry.values.items()}:
                self._stack.set_all(values)
        except OperationError as error:
            for entry in waiting:
                entry.written.set_exception(error)
        else:
            for entry in waiting:
                entry.written.set_result(None)

    def _work(self, job: Adoption) -> None:
        settings = self._settings

        def record(changes: Mapping[str, str]) -> None:
            job.entry = PendingWrite(
                values={adopt.path(job.name, key): changes[key] for key in changes}
            )
            job.entry.written.result()

        def secure(host: Host) -> Traits:
            return stock_image.secure(host, settings, job.notes.append, is_public=self._is_public)

        try:
            step = partial(setattr, job, "step")
            job.adopted = cabled_phone.adopt_phone(
                job.phone, settings, job.fixed, step, record, secure
            )
            there = adopt.host_on_wifi(settings, job.adopted.host, job.address)
            job.problem = adopt.wifi_problem(there) or ""
        except CloudletError as error:
            job.problem = str(error)
        finally:
            job.ended = True

    def _finish_stock_images(self, jobs: Sequence[Adoption]) -> None:
        """Stores the phones' new passwords. Only the main thread may write the lab's file."""
        graphical = [
            job.name
            for job in jobs
            if job.entry and adopt.path(job.name, adopt.GRAPHICAL) in job.entry.values
        ]
        if graphical:
            self._echo(adopt.graphical_note(graphical, self._stack))
        for phone in (job.adopted for job in jobs if job.adopted):
            password = phone.traits.new_password
            stock_image.store_password(
                self._stack, self._settings, phone.host, password, self._echo
            )

    def _note(self, job: Adoption) -> None:
        key = job.phone.host.host_key
        if job.address and not job.pulled:
            self._seen[job.cable] = job.name
            self._adopted.add(job.name)
            self._failed.pop(key, None)
        else:
            self._failed[key] = job.cable.port
        for note in job.notes:
            self._echo(note)
        if problem := f"{job.name}: {_PULLED}" if job.pulled else job.problem:
            self._echo(f"USB port {job.cable.port}, {problem}")
