"""Installs Pulumi and its plugins, and runs them for a lab."""
