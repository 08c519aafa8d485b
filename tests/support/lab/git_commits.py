"""Makes commits in a test's own folder, whatever the user's settings of git are."""

import os
import subprocess


def commit(folder):
    """Commits all files. The first call creates the repository."""
    git = ["git", "-C", folder, "-c", "user.name=test", "-c", "user.email=test@example.org"]
    environment = os.environ | {"GIT_CONFIG_GLOBAL": os.devnull}
    for words in (["init", "-q"], ["add", "-A"], ["commit", "-q", "--allow-empty", "-m", "edit"]):
        subprocess.run([*git, *words], env=environment, check=True)
