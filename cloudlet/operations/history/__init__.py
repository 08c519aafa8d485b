"""Shows the record of deployments, and adds what only a command knows of a run."""
