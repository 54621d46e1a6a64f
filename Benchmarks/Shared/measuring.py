"""What the benchmarks in Python share."""

import os
import pathlib
import subprocess
import time
from collections.abc import Mapping, Sequence
from typing import NamedTuple

BUILD = os.environ.get("HELIX_BUILD", "release")
BINARY = pathlib.Path(__file__).resolve().parents[2] / f".build/{BUILD}/helix-infra"


class Took(NamedTuple):
    """Milliseconds on the clock and of the processor, and the peak of memory in MiB."""

    wall: float
    cpu: float
    memory: float


def timed(
    command: Sequence[str | os.PathLike[str]],
    folder: pathlib.Path,
    environment: Mapping[str, str] | None = None,
    expected: int = 0,
) -> Took:
    """Run a command, which must exit with the expected status, and say what it took."""
    start = time.monotonic()
    child = subprocess.Popen(
        command, cwd=folder, env=environment, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL
    )
    _, ended, usage = os.wait4(child.pid, 0)
    wall = (time.monotonic() - start) * 1000
    if (status := os.waitstatus_to_exitcode(ended)) != expected:
        raise SystemExit(f"{command} ended with {status}")
    return Took(wall, (usage.ru_utime + usage.ru_stime) * 1000, usage.ru_maxrss / 1024)
