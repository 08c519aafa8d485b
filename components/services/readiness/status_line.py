"""Shows the user what a rollout is waiting for."""

from collections.abc import Callable

from components.project import run_options

from .convergence import Progress

LOG_INTERVAL_SECONDS = 30.0


class StatusLine:
    """Shows each status change on the live display; without a display, logs a line every 30 s."""

    def __init__(self, service: str, show: Callable[[str], None]) -> None:
        self._service, self._show = service, show
        self._status = ""
        self._shown_at = 0.0

    def update(
        self, progress: Progress, seconds: float, *, closed_ports: str = "", has_check: bool = True
    ) -> None:
        """Shows the rollout's status. ``seconds`` is the time since the wait began.
        ``closed_ports`` are given while the rollout waits for a task to listen on them.
        ``has_check`` says that the service is known to have a health check."""
        status = awaited(progress, has_check=has_check)
        if closed_ports:
            status = f"not listening on {closed_ports} yet"
        if run_options.current().is_live:
            if status != self._status:
                self._show(f"{self._service}: {status}")
        elif seconds - self._shown_at >= LOG_INTERVAL_SECONDS:
            self._shown_at = seconds
            self._show(f"{self._service}: still waiting after {seconds:.0f} s ({status})")
        self._status = status


def awaited(progress: Progress, *, has_check: bool) -> str:
    """Returns a short status, such as "pulling the image"."""
    if progress.preparing:
        return "pulling the image"
    if progress.starting:
        return "not healthy yet" if has_check else "starting"
    if progress.converged:
        return "watching the tasks"
    if progress.failed:
        return "a task has failed"
    if progress.unallocated:
        return "Swarm has not allocated its addresses yet"
    if progress.waiting:
        return "no phone fits yet"
    if progress.job:
        return f"{progress.ended} of {progress.desired} tasks ended"
    return f"{progress.running} of {progress.wanted} tasks up"
