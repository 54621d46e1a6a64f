"""Dispatch the subcommands of k3s. The shell script in front of this archive runs kubectl and ctr after this module."""

import importlib
import sys

from standin import faults, launcher, log
from standin.version import VERSION

MODULES = {"server": "server", "agent": "agent", "etcd-snapshot": "snapshot", "token": "tokens",
           "secrets-encrypt": "encryption", "certificate": "authorities", "crictl": "crictl"}


def hide_arguments():
    """Erase all but the title `PATH ROLE` from /proc/PID/cmdline (k3s pkg/cli/server/server.go, SetProcTitle)."""
    with open("/proc/self/stat", "rb") as file:
        start, end = map(int, file.read().rpartition(b")")[2].split()[45:47])  # arg_start and arg_end of proc(5)
    with open("/proc/self/mem", "r+b", buffering=0) as memory:
        memory.seek(start)
        title = memory.read(end - start).partition(b"\0")[0]
        memory.seek(start)
        memory.write(title.ljust(end - start, b"\0"))


def main(command="", *arguments):
    """Run one subcommand and return its exit status."""
    launcher.announce(sys.argv[0], command, list(arguments))
    if command in ("kubectl", "ctr"):
        return 0
    if command not in MODULES:
        print(f"No help topic for '{command}'; the stand-in has kubectl, ctr, {', '.join(MODULES)}", file=sys.stderr)
        return 3
    if command in ("server", "agent"):
        hide_arguments()
    if command in ("server", "agent") and faults.planted(f"{faults.BROKEN}-{VERSION}"):
        log.fatal(f"{VERSION} is broken (a fault of that name is injected in {faults.FOLDER})")
    return importlib.import_module(f"standin.{MODULES[command]}").run(list(arguments))
