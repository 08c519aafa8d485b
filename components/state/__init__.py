"""Pulumi's state: reading it as typed records, editing it, and its older formats."""
