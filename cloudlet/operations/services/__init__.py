"""Commands for running services: ps, logs, exec, restart and forward."""
