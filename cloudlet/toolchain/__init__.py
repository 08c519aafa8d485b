"""Installs Pulumi and its plugins."""
