"""The real programs that k3s embeds, run as child processes that share its fate."""

import collections
import os
import queue
import re
import shutil
import socket
import subprocess
import sys
import threading
import time

from standin import log, timing
from standin.httpclient import HTTPError, WireError
from standin.settings import SettingsError
from standin.version import VERSION

ROOT = "/opt/lab-components"
KUBERNETES = f"{ROOT}/kubernetes-{VERSION.lstrip('v').partition('+')[0]}"
ETCD = f"{ROOT}/etcd"
# Many nodes share two cores: one thread for each program, and fewer garbage collections.
GO_SETTINGS = {"GOMAXPROCS": "1", "GOGC": "400"}
ERROR_LINE = re.compile(r'^Error: (.*)|"command failed" err="(.*)"$|"level":"(?:fatal|panic)".*"error":"([^"]*)"')


def runtime_folder():
    """Return the directory of containerd, runc and the CNI plugins that were built for this host's Debian."""
    with open("/etc/os-release", encoding="utf-8") as file:
        return f"{ROOT}/runtime-{re.search(r'VERSION_CODENAME=(.*)', file.read()).group(1)}"


def unpack(layout):
    """Lay out data/current/bin as k3s does when it extracts itself (k3s cmd/k3s/main.go, extract)."""
    folder = layout.programs
    programs = os.path.join(folder, "bin")
    if not os.path.isdir(folder):
        partial = os.path.join(folder + "-tmp", "bin")
        shutil.rmtree(partial, ignore_errors=True)
        os.makedirs(partial)
        # A copy, because the kill script finds shims by this path.
        shutil.copy(f"{runtime_folder()}/containerd-shim-runc-v2", partial)
        os.symlink(f"{runtime_folder()}/runc", f"{partial}/runc")
        # helix-infra searches this program for the names of flags, and finds it by its resolved path.
        shutil.copy(f"{KUBERNETES}/flags.txt", f"{partial}/k3s")
        os.rename(folder + "-tmp", folder)
    current = os.path.join(layout.data, "data", "current")
    if os.path.lexists(current):
        os.unlink(current)
    os.symlink(folder, current)
    os.environ["PATH"] = f"{programs}:{os.environ.get('PATH', '')}:/usr/sbin:/usr/bin"


def arguments(flags, extra=()):
    """Return the command line: a user's argument replaces our flag of that name (k3s pkg/daemons/config, GetArgs)."""
    given = collections.defaultdict(list)
    for word in extra:
        name, equals, value = word.lstrip("-").partition("=")
        given[name].append(value if equals else "true")
    merged = {name: [value] for name, value in flags.items()} | given
    return [f"--{name}={value}" for name in sorted(merged) for value in merged[name]]


def start(name, program, words, output=None, on_exit=None):
    """Start a component and return its process.

    When it exits, k3s exits with its error (k3s pkg/daemons/executor/embed.go), unless `on_exit` takes over.
    """
    started = queue.SimpleQueue()
    environment = {key: value for key, value in os.environ.items() if key != "NOTIFY_SOCKET"} | GO_SETTINGS

    # The parent-death signal is tied to the thread that forks, so that thread also waits.
    def supervise():
        child = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", program, *words], env=environment,
                                 stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        started.put(child)
        recent = collections.deque(maxlen=1000)  # the usage text follows the error
        for line in child.stdout:
            recent.append(line)
            # Embedded components print no usage text.
            if output or not line.startswith((b" ", b"\n", b"Usage:")) and not line.endswith(b"flags:\n"):
                os.write((output or sys.stderr).fileno(), line)
        status = child.wait()
        lines = [line.decode(errors="replace").rstrip() for line in recent]
        (on_exit or (lambda lines: log.fatal(f"{name} exited: {reason(lines, status)}")))(lines)

    threading.Thread(target=supervise, daemon=True).start()
    return started.get()


def reason(lines, status=1):
    """Return the error with which a component exited."""
    for line in reversed(lines):
        if found := ERROR_LINE.search(line):
            return found.group(found.lastindex).replace('\\"', '"')
    return lines[-1] if lines else f"exit status {status}"


def start_kubernetes(name, program, flags, extra):
    """Start a Kubernetes component, which then reports k3s's version."""
    words = arguments(flags, extra)
    log.info(f"Running {program} {' '.join(words)}")
    start(name, f"{KUBERNETES}/{program}", [f"--version={VERSION}", *words])


def check_flags(program, extra):
    """Exit if a component would reject its arguments."""
    if extra:
        ran = subprocess.run([f"{KUBERNETES}/{program}", *arguments({}, extra), "--version"],
                             capture_output=True, text=True)
        if ran.returncode:
            log.fatal(f"{program} exited: {reason(ran.stderr.splitlines())}")


def retry(message, work, pause=timing.READY_POLL, errors=()):
    """Call `work` until it raises no error of the network, and return its result."""
    logged = time.monotonic()
    while True:
        try:
            return work()
        except (HTTPError, WireError, OSError, *errors) as problem:
            if pause >= timing.RETRY or time.monotonic() - logged > timing.LOG_REPEAT:
                log.info(f"{message}: {problem}")
                logged = time.monotonic()
        time.sleep(pause)


def in_background(work, *values):
    """Run `work` in a thread. An unexpected error ends k3s, as a panic does."""
    def run():
        try:
            work(*values)
        except SettingsError as problem:
            log.fatal(str(problem))
        except Exception as problem:
            sys.excepthook(type(problem), problem, problem.__traceback__)
            log.fatal(f"panic: {problem!r}")
    threading.Thread(target=run, daemon=True).start()


def notify_ready():
    """Report READY=1 to systemd (sd_notify)."""
    if address := os.environ.get("NOTIFY_SOCKET"):
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as channel:
            channel.sendto(b"READY=1\n", re.sub("^@", "\0", address))
