"""General helpers that know nothing of a lab: errors, waits, sizes, files and redaction."""
