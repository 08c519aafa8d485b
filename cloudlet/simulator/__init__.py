"""Simulated phones as Docker containers, with a registry. See `cloudlet lab --help`."""
