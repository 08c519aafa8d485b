"""Implements the failover interfaces on a phone, with btrfs, Docker, SSH, nftables and files."""

# The settings, and the state that outlives a boot. Not in /var/lib/cloudlet, so that a store stays
# in use if `make down` could not empty it.
PLACE = "/var/lib/cloudlet-failover"
# State that is lost at a reboot.
RUN = "/run/cloudlet-failover"
# No stack has a dot at the start of its name.
SOCKET = f"{RUN}/.daemon.socket"
