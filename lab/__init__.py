"""The released name of ``cloudlet/simulator``, as in ``python -m lab``."""

from cloudlet import simulator

__path__ = simulator.__path__
