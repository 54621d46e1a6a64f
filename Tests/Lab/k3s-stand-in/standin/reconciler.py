"""What both controllers share: a loop that reconciles after each watch event, and helpers for the API."""

import re
import threading
import time

from standin import log
from standin.httpclient import HTTPError, WireError

RETRY = 3.0  # seconds after an error
MERGE = {"Content-Type": "application/merge-patch+json"}
UNITS = {"ns": 1e-9, "us": 1e-6, "µs": 1e-6, "ms": 1e-3, "s": 1, "m": 60, "h": 3600}


class Loop:
    """Calls `sync()` whenever an object under one of the paths changes, until `stop()`.

    `sync` reads what it needs from the API. It returns the seconds until it must run again, or None.
    """

    def __init__(self, name, connect, paths, sync):
        self.name, self.sync = name, sync
        self.changed, self.stopped = threading.Event(), threading.Event()
        for path in paths:
            threading.Thread(target=self._watch, args=(connect(), path), daemon=True).start()
        threading.Thread(target=self._run, daemon=True).start()

    def stop(self):
        """End the loop; its watches end with their next event or timeout."""
        self.stopped.set()
        self.changed.set()

    def _watch(self, api, path):
        while not self.stopped.is_set():
            self.changed.set()  # a new watch does not report what was deleted before it began
            try:
                for _ in api.watch(path, 300):
                    if self.stopped.is_set():
                        return
                    self.changed.set()
            except (HTTPError, WireError):
                pass  # sync reads the same path, and logs the error
            time.sleep(RETRY)

    def _run(self):
        delay = None
        while True:
            self.changed.wait(delay)
            time.sleep(0.2)  # events come in bursts
            self.changed.clear()
            if self.stopped.is_set():
                return
            try:
                delay = self.sync()
            except Exception as problem:
                log.error(f"{self.name}: {describe(problem)}")
                delay = RETRY


def sync_each(items, handle):
    """Handle every object, whatever happens to the others. Return whether all succeeded."""
    is_done = True
    for item in items:
        try:
            handle(item)
        except Exception as problem:
            meta = item["metadata"]
            log.error(f"error syncing '{meta['namespace']}/{meta['name']}': {describe(problem)}, requeuing")
            is_done = False
    return is_done


def describe(problem):
    """The text of an error for the log."""
    return problem.message() if isinstance(problem, HTTPError) else f"{type(problem).__name__}: {problem}"


def request_unless_absent(api, method, path, body=None):
    """Return the answer, or None if the object does not exist."""
    try:
        return api.json(method, path, body)
    except HTTPError as problem:
        if problem.status != 404:
            raise
        return None


def delete(api, path, propagation="Background"):
    """Delete an object and its dependents, if it exists."""
    request_unless_absent(api, "DELETE", path, {"propagationPolicy": propagation})


def condition(status, kind):
    """A condition of a status, or an empty one."""
    return next((one for one in status.get("conditions") or [] if one["type"] == kind), {})


def is_true(status, kind):
    """Whether a status has the condition with the value True."""
    return condition(status, kind).get("status") == "True"


def parse_duration(text):
    """The seconds of a Go duration such as 1h30m."""
    part = r"(\d+(?:\.\d*)?)(ns|us|µs|ms|s|m|h)"
    if not re.fullmatch(f"0|({part})+", text):
        raise ValueError(f'time: invalid duration "{text}"')
    return sum(float(number) * UNITS[unit] for number, unit in re.findall(part, text))


def format_duration(seconds):
    """A duration as Go prints those of a second or more: ten minutes are 10m0s."""
    minutes, rest = divmod(seconds, 60)
    hours, minutes = divmod(int(minutes), 60)
    rest = f"{rest:.9f}".rstrip("0").rstrip(".")
    return (f"{hours}h" if hours else "") + (f"{minutes}m" if hours or minutes else "") + f"{rest}s"
