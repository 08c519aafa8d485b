"""Generators of files in docs/, for cloudlet's developers. They are not in the wheel."""
