"""The error of the lab's commands, which is printed without a traceback."""


class LabError(Exception):
    """One line for each problem, with what to do about it."""
