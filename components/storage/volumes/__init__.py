"""Pins each local volume to one phone, its primary phone, and keeps its services there."""
