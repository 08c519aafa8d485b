"""The command line of the failover program, which ``failover.sh`` starts on a phone:

loop                  runs the daemon for all stacks with failover
answer PHONE          handles a request from another phone; sshd starts it
on STACK REQUEST...   handles a request from the user's computer
movable               prints the volumes of the stacks whose standby phone can take over
"""

import sys

from .linux import client


def main(words: list[str]) -> int:
    """Runs the daemon or a client. Imports are lazy: sshd starts a client for each request."""
    # asyncio would load OpenSSL, which takes 4 MB. It works without.
    sys.modules["ssl"] = None  # pyright: ignore[reportArgumentType]
    if words == ["loop"]:
        from .linux import daemon  # noqa: PLC0415

        return daemon.main()
    try:
        return client.main(words)
    except client.NoDaemonError as error:
        if words[:1] != ["on"] or words[2:] != ["report"]:
            print(error, file=sys.stderr)
            return 1
    from .linux import daemon  # noqa: PLC0415

    return daemon.report_alone(words[1])


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
