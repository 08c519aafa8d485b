"""Invents edits of a lab's files, and checks that one `up` deploys each of them."""
