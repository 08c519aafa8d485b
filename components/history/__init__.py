"""The record of deployments that a lab's managers store. ``dynamic/recording.py`` writes it."""
