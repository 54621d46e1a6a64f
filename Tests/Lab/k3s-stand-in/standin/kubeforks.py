"""A process that has kubectl loaded and forks for each call: a new python for each was a fifth of the lab's work.

A node forks it and it ends with the node. The artifact's first lines (see make-k3s) hand it their standard streams
and wait for the exit status; where it is not there, each call loads kubectl itself.
"""

import contextlib
import ctypes
import gc
import os
import select
import signal
import socket
import struct
import sys
import threading
import time

from standin.version import VERSION

ADDRESS = "\0k3s-stand-in " + VERSION  # in no folder, and each machine has its own


def start():
    """Fork it, while we have no threads; it sees our end by the end of a pipe."""
    end, ours = os.pipe()
    if os.fork() == 0:
        os.close(ours)
        _rename(b"kubectl")
        _serve(end)
    os.close(end)


def _rename(name):
    """Change our command line: who looks for k3s is to find the server alone."""
    with open("/proc/self/stat", encoding="utf-8") as file:
        begin, end = map(int, file.read().rpartition(")")[2].split()[45:47])
    ctypes.memmove(begin, name.ljust(end - begin, b"\0"), end - begin)


def _serve(end):
    """Answer calls until the server ends."""
    from standin import kubeclient, kubecommands, kubectl  # noqa: F401
    signal.signal(signal.SIGCHLD, signal.SIG_IGN)
    listener = socket.socket(socket.AF_UNIX)
    while True:
        try:
            listener.bind(ADDRESS)
            break
        except OSError:  # that of the server before us is about to end
            time.sleep(0.1)
    listener.listen(64)
    gc.freeze()
    while end not in select.select([listener, end], [], [])[0]:
        caller, _ = listener.accept()
        with contextlib.suppress(kubeclient.Failure):
            kubeclient.KubeClient({})  # so that every call has its TLS ready
        if os.fork() == 0:
            listener.close()
            _call(caller)
        caller.close()
    os._exit(0)


def _call(caller):
    """Run one call as if the caller had, and tell it the exit status."""
    pid, user, _ = struct.unpack("3i", caller.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))
    if user != 0:
        os._exit(1)
    signal.signal(signal.SIGCHLD, signal.SIG_DFL)
    for number, stream in enumerate(socket.recv_fds(caller, 1, 3)[1]):
        os.dup2(stream, number)
        os.close(stream)
    os.chdir(f"/proc/{pid}/cwd")
    os.environ.clear()
    os.environ.update(line.split("=", 1) for line in _lines(pid, "environ"))
    sys.argv = _lines(pid, "cmdline")[3:]
    threading.Thread(target=lambda: caller.recv(1) or os._exit(1), daemon=True).start()
    from standin.__main__ import program
    status = 1
    try:
        program()
    except SystemExit as end:
        status = end.code
    caller.send(bytes([status]))
    os._exit(0)


def _lines(pid, name):
    with open(f"/proc/{pid}/{name}", encoding="utf-8", errors="surrogateescape", newline="") as file:
        return file.read().split("\0")[:-1]
