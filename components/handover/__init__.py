"""Passes what one object holds alone, such as a port or a subnet, to its successor in one `up`.

Pulumi creates first, and deletes last, so the old holder still exists when the new one needs it.
"""
