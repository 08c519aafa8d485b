"""Prints text, tables and progress, on a terminal or into a pipe."""
