"""Node passwords: the first machine that registers a node name owns it (k3s pkg/nodepassword)."""

import base64
import contextlib
import hashlib
import time

from standin import log, timing
from standin.apierror import ApiError
from standin.httpclient import HTTPError, WireError

SECRETS = "/api/v1/namespaces/kube-system/secrets"


def verify(runtime, request):
    """Return the name of the calling node, or raise if another password is registered for it."""
    name, password = (request.headers.get(f"k3s-Node-{field}", "") for field in ("Name", "Password"))
    if not name or not password:
        raise ApiError(400, "node name and password are required")
    if "system:nodes" in request.groups:
        if request.user != f"system:node:{name}":
            raise ApiError(400, "header node name does not match auth node name")
        if runtime.api.request("GET", f"/api/v1/nodes/{name}")[0] != 200:
            raise ApiError(401, "unable to verify node identity")
    if not ensure(runtime.api, name, password):
        reason = f"unable to verify password for node {name}: hash does not match"
        # A server verifies its own node locally, and reports a mismatch only as an event (router.go, ensureSecret).
        if name != runtime.node_name or request.peer not in ("127.0.0.1", runtime.settings["bind-address"]):
            log.error(f"Sending HTTP 403 response to {request.peer}: {reason}")
            raise ApiError(403, reason)
        log.warning(f"Deferred node password secret validation failed: {reason}")
    return name


def ensure(api, name, password):
    """Register a password unless the name has one; return whether it matches."""
    hashed = base64.b64encode(hashlib.sha256(f"{name}:{password}".encode()).hexdigest().encode()).decode()
    try:
        return api.json("GET", f"{SECRETS}/{name}.node-password.k3s")["data"]["hash"] == hashed
    except HTTPError as problem:
        if problem.status != 404:
            raise
    api.json("POST", SECRETS,
             {"metadata": {"name": f"{name}.node-password.k3s"}, "immutable": True, "data": {"hash": hashed}})
    return True


def delete(api, name):
    """Forget the password of a node. A failure is only logged (k3s pkg/cluster/managed.go, deleteNodePasswdSecret)."""
    try:
        api.request("DELETE", f"{SECRETS}/{name}.node-password.k3s")
    except WireError as problem:
        log.warning(f"failed to delete old node password secret: {problem}")


def follow_deleted_nodes(api, is_leader):
    """Delete the password of each Node that is deleted (k3s pkg/node/controller.go, onRemove)."""
    while True:
        with contextlib.suppress(HTTPError, WireError):
            for event in api.watch("/api/v1/nodes", 300):
                if event["type"] == "DELETED" and is_leader():
                    delete(api, event["object"]["metadata"]["name"])
        time.sleep(timing.RETRY)
