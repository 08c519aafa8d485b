"""The user's project: its folder, the selected lab, its logs, and how messages name commands."""
