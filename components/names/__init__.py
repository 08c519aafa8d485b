"""Applications by name: their certificates, the proxy's stack, and the proxy's files."""
