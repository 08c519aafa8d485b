"""Reads Pulumi's state, and converts what older releases have stored there."""
