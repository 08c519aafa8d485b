"""How cloudlet logs in to a phone: with which SSH key, and how it becomes root."""
