# page_probes.sh, as root on a manager: prints the proxy's secret name for each hostname, that hostname, and its service.
# shellcheck shell=sh

main() { sed -n 's/^# Probe: //p' "$CLOUDLET_DIR/names/Caddyfile"; }

main "$@"
