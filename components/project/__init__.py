"""The folder of a user's Pulumi project, and the commands that the user types there."""
