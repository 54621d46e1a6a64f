"""Dispatch the subcommands of k3s. The shell script in front of this archive runs kubectl and ctr."""

import importlib
import sys

from standin import faults, log
from standin.version import VERSION

MODULES = {"server": "server", "agent": "agent", "etcd-snapshot": "snapshot", "token": "tokens",
           "secrets-encrypt": "encryption", "certificate": "authorities"}


def main(command="", *arguments):
    """Run one subcommand and return its exit status."""
    if command not in MODULES:
        print(f"No help topic for '{command}'; the stand-in has kubectl, ctr, {', '.join(MODULES)}", file=sys.stderr)
        return 3
    if command in ("server", "agent") and faults.planted(f"{faults.BROKEN}-{VERSION}"):
        log.fatal(f"{VERSION} is broken (a fault of that name is injected in {faults.FOLDER})")
    return importlib.import_module(f"standin.{MODULES[command]}").run(list(arguments))
