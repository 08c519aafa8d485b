"""Gives each local volume one phone, its home, and keeps the volume's services there."""
