"""A phone with its own kernel, NetworkManager and wifi, in QEMU."""
