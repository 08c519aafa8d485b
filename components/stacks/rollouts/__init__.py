"""The resources that send a service to Swarm, wait for its tasks, and stop it again."""
