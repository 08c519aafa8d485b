"""The clock behind the fixture `clock`."""


class FakeClock:
    """Time passes only in `sleep`. A test sets `on_sleep` to change the world during a wait."""

    def __init__(self):
        self.now = 0.0
        self.sleeps = []
        self.on_sleep = lambda: None

    def sleep(self, seconds):
        self.now += seconds
        self.sleeps.append(seconds)
        self.on_sleep()
