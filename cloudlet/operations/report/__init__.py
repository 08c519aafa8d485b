"""Records runs of Pulumi, and writes the file for a bug report."""
