"""What k3s's administrative commands share: parsing, the client for the server, and errors that have an ID."""

import contextlib
import random
import sys

from standin import httpclient, join, log, paths, vault
from standin import settings as config
from standin.apierror import ApiError

FAILURES = (ApiError, OSError, config.SettingsError, httpclient.HTTPError, httpclient.WireError, vault.WrongToken)


def dispatch(command, arguments, verbs):
    """Run `k3s COMMAND VERB FLAG…`. Only the verbs that helix-infra uses exist."""
    if not arguments or arguments[0] not in verbs:
        print(f"{command}: the k3s stand-in only has: {', '.join(verbs)}", file=sys.stderr)
        return 3
    if "--help" in arguments:
        print("OPTIONS:", *(f"   --{name} value" for name in config.flags_of(command)), sep="\n")
        return 0
    try:
        verbs[arguments[0]](config.load(command, arguments[1:]))
    except (*FAILURES, join.JoinError) as problem:
        log.fatal(str(problem))
    return 0


def request(settings, method, path, value=None, timeout=10.0):
    """Call a server as the user `server`, with server/token by default (pkg/cli/secretsencrypt, commandPrep)."""
    file = paths.Layout(settings["data-dir"]).token_file("token")
    token = settings["etcd-token"] or settings["token"] or paths.read(file)
    if token is None:
        raise config.SettingsError(f"open {file}: no such file or directory")
    cluster = join.trust(settings["etcd-server"] or settings["server"] or "https://127.0.0.1:6443", token.rstrip("\n"))
    try:
        return cluster.client.json(method, path, value, {"Authorization": cluster.token.authorization("server")}, timeout)
    except httpclient.HTTPError as problem:
        raise config.SettingsError(f"see server log for details: {problem.message()}") from None


@contextlib.contextmanager
def error_id(component, code):
    """Log the cause of a failure, and return only its ID to the client (pkg/util/apierrors.go, SendErrorWithID)."""
    try:
        yield
    except FAILURES as problem:
        name = f"{component} error ID {random.randrange(99999):05}"
        log.error(f"{name}: {problem}")
        raise ApiError(code, "Internal error occurred: " * (code == 500) + name) from None
