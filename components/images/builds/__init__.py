"""Builds the images of ``build:`` on this computer, and pushes them to the lab's registry."""
