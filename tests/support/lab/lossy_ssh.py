"""An `ssh` for the docker provider, which replaces some of Docker's replies by Swarm's timeout.

``lossy_ssh.py FOLDER SSH ARGUMENT…`` runs the real SSH. Each file in FOLDER has a regular
expression, and loses the reply to the first request that matches it; the file is then deleted.
"""

import os
import re
import select
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

_BODY = b'{"message": "rpc error: code = DeadlineExceeded desc = context deadline exceeded"}'
_TIMEOUT = (
    b"HTTP/1.1 500 Internal Server Error\r\nContent-Type: application/json\r\n"
    b"Connection: close\r\nContent-Length: %d\r\n\r\n%s" % (len(_BODY), _BODY)
)


def is_lost(folder, request):
    for rule in folder.iterdir():
        # A parallel connection may take the rule first.
        with suppress(FileNotFoundError):
            if re.match(rule.read_bytes(), request):
                rule.unlink()
                return True
    return False


def relay(folder, command):
    ssh = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
    loses_reply = False
    while True:
        source = select.select([0, ssh.stdout.fileno()], [], [])[0][0]
        data = os.read(source, 65536)
        if not data:
            break
        if source == 0:
            loses_reply = loses_reply or is_lost(folder, data)
            ssh.stdin.write(data)
        elif loses_reply:
            os.write(1, _TIMEOUT)
            break
        else:
            sys.stdout.buffer.write(data)
            sys.stdout.buffer.flush()
    ssh.terminate()


if __name__ == "__main__":
    if sys.argv[-1].endswith("dial-stdio"):
        relay(Path(sys.argv[1]), sys.argv[2:])
    else:
        os.execv(sys.argv[2], sys.argv[2:])
