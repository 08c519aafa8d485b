"""Copies single files into a volume and out of it, while its containers may run."""
