"""The released name of ``cloudlet/operations``, as in ``python -m operations``."""

from cloudlet import operations

__path__ = operations.__path__
