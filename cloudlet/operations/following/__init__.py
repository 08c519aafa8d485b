"""The command `follow`, which deploys the commits of a git branch."""
