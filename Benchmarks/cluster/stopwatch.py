"""Runs a command, and prints its wall time and the CPU time of all its descendants, in seconds.

usage: stopwatch.py SOCKET-DIRECTORY COMMAND…
The masters of OpenSSH detach from Ansible, so this process adopts them, and closes them afterwards.
"""

import contextlib
import ctypes
import os
import pathlib
import resource
import subprocess
import sys
import time

PR_SET_CHILD_SUBREAPER = 36


def main() -> None:
    """Exit with the status of the command, whose output goes to stderr."""
    sockets, *command = sys.argv[1:]
    if ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0):
        raise SystemExit("cannot adopt the descendants of the command")
    start = time.monotonic()
    status = subprocess.run(command, stdout=sys.stderr).returncode
    wall = time.monotonic() - start
    closing = cpu_seconds()
    for socket in pathlib.Path(sockets).glob("*"):
        subprocess.run(["ssh", "-F", "none", "-qS", socket, "-O", "exit", "unused"])
    closing = cpu_seconds() - closing
    with contextlib.suppress(ChildProcessError):
        while True:
            os.wait()
    print(wall, cpu_seconds() - closing)
    sys.exit(status)


def cpu_seconds() -> float:
    """Return the CPU time of the descendants that have been waited for."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


if __name__ == "__main__":
    main()
