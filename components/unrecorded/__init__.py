"""Adopts or removes the services, networks, secrets and configs that Pulumi's state lacks."""
