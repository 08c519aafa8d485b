"""The released name of ``cloudlet/toolchain``, as in ``python -m toolchain``."""

from cloudlet import toolchain

__path__ = toolchain.__path__
