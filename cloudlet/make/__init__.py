"""Connects the Makefile to the command line of ``cloudlet``.

The Makefile runs ``python -m cloudlet.make TARGET``, with make's ``NAME=value`` arguments in the
environment. ``--check`` only checks the command line. It runs before anything is installed, so
this package needs only the standard library of Python 3.9, which macOS has.
"""
