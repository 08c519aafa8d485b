"""Replaces `pulumi-resource-command` for remote.Command, on machines that cannot download it."""
