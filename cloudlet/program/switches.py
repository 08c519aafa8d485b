"""The environment variables through which a command instructs the program that Pulumi starts."""

# The stack whose `update` has started this run.
UPDATING = "CLOUDLET_UPDATING"
# The stacks that are deployed whatever the version check finds, separated by spaces.
FORCE = "CLOUDLET_FORCE"
# Set if somebody can answer. The program has no terminal, so it leaves its question in this file.
QUESTION_FILE = "CLOUDLET_QUESTION_FILE"
