"""What happens before and after `up` and `down`: questions, edits of the state, the summary."""
