"""Encrypts the traffic between the phones with WireGuard."""
