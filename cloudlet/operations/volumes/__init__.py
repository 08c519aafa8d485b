"""Lists, moves and deletes volumes, and replaces their contents."""
