services:
  calm:
    image: busybox:1
    command: sleep 99999
    stop_signal: SIGKILL
  # When the test says so, it leaks 8 MB at a time, of which zram can save about two thirds.
  # After each kill, Swarm starts it again.
  leak:
    image: busybox:1
    stop_signal: SIGKILL
    volumes: ["/run/leak:/leak:ro"]
    command:
      - sh
      - -c
      - |
        until [ -e /leak/on ]; do sleep 1; done
        while cat /leak/pages; do :; done | tail -c 2000m >/dev/null
