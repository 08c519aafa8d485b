"""Copies the data of an existing installation into its volumes, before the services first start."""
