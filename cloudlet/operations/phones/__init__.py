"""Commands for single phones: adopt, identify, shell, upgrade and drill-reboot."""
