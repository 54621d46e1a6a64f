"""Faults that tests inject: a file with the fault's name in a directory of the node."""

import os

FOLDER = "/run/k3s-stand-in/faults"

BROKEN = "broken"  # and a version: k3s of that version exits at every start
RESTORE_FAILS = "restore-fails"  # the next restore of a snapshot fails after it has moved the old data aside
ENCRYPTION_CRASH = "secrets-encrypt-crash"  # and a stage: k3s exits between writing its keys to disk and to etcd


def planted(name):
    """Return whether the fault is injected on this node."""
    return os.path.exists(os.path.join(FOLDER, name))


def planted_once(name):
    """Return whether the fault is injected on this node, and remove it."""
    found = planted(name)
    if found:
        os.unlink(os.path.join(FOLDER, name))
    return found
