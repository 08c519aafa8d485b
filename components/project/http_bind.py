"""The variable that opens the management pages of a shipped stack, and the advice about it."""

# The address of those ports of the shipped stacks that have a login or the lab's data, without
# HTTPS. The files' default is 127.0.0.1, which keeps a port closed.
NAME = "CLOUDLET_HTTP_BIND"
OPEN = "0.0.0.0"  # noqa: S104
VALUES = (OPEN, "127.0.0.1")

WRONG_VALUE = f"write {OPEN} to open the stack's pages, or remove the variable"
WRONG_PLACE = f"write it under the stack's variables, as in variables: {{{NAME}: {OPEN}}}"
# The plan hides the ports that a secret opens, and a lab's secret would open those of all stacks.
NO_SECRET = f"cannot be a secret; {WRONG_PLACE}"
