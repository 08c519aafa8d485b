"""Replaces `pulumi-language-python`, on machines that cannot download it."""
