"""k3s's cloud controller, which initializes Nodes and owns their addresses.

The source is k3s pkg/cloudprovider/instances.go and k8s.io/cloud-provider controllers/node/node_controller.go.
"""

import contextlib
import socket
import time
import uuid

from standin import httpclient, leases, log, timing
from standin import settings as config
from standin.httpclient import HTTPError, WireError

TAINT = "node.cloudprovider.kubernetes.io/uninitialized"
INTERNAL_IP, PROVIDED_IP = "k3s.io/internal-ip", "alpha.kubernetes.io/provided-node-ip"


def is_enabled(settings: config.Settings | dict) -> bool:
    """Whether the controller runs."""
    return config.is_current() and not settings["disable-cloud-controller"]


def is_uninitialized(node: dict) -> bool:
    """Whether a Node has the taint with which a kubelet of an external cloud provider registers."""
    return any(taint["key"] == TAINT for taint in node["spec"].get("taints", []))


def addresses(node: dict) -> list[dict] | None:
    """Return the addresses in k3s's annotations, or None if they are missing or lack the kubelet's `node-ip`."""
    notes = node["metadata"].get("annotations", {})
    if INTERNAL_IP not in notes or notes.get(PROVIDED_IP, notes[INTERNAL_IP]) != notes[INTERNAL_IP]:
        return None
    return [{"type": "InternalIP", "address": notes[INTERNAL_IP]},
            {"type": "Hostname", "address": notes.get("k3s.io/hostname", node["metadata"]["name"])}]


def run(api: httpclient.Client) -> None:
    """Initialize new Nodes at once, and update the addresses of the others once a minute."""
    # The identity is new at every start, so even an only server waits for its own previous Lease.
    election = leases.Election(api, "k3s-cloud-controller-manager", f"{socket.gethostname()}_{uuid.uuid4()}",
                               timing.CLOUD_LEASE).start()
    next_update = 0.0
    while True:
        time.sleep(1)
        if not election.is_leader:
            continue
        is_due = time.monotonic() >= next_update
        if is_due:
            next_update = time.monotonic() + timing.ADDRESS_PERIOD
        with contextlib.suppress(HTTPError, WireError):
            for node in api.json("GET", "/api/v1/nodes?resourceVersion=0")["items"]:
                if is_due or is_uninitialized(node):
                    update(api, node)


def update(api: httpclient.Client, node: dict) -> None:
    """Remove the taint of a Node, and set its addresses."""
    name, wanted = node["metadata"]["name"], addresses(node)
    if not wanted:
        return
    try:
        if is_uninitialized(node):
            api.patch(f"/api/v1/nodes/{name}", {
                "metadata": {"resourceVersion": node["metadata"]["resourceVersion"]},
                "spec": {"providerID": node["spec"].get("providerID") or f"k3s://{name}",
                         "taints": [taint for taint in node["spec"]["taints"] if taint["key"] != TAINT]}})
            log.info(f"Successfully initialized node {name} with cloud provider")
        if node["status"].get("addresses") != wanted:
            api.patch(f"/api/v1/nodes/{name}/status", {"status": {"addresses": wanted}})
    except HTTPError as problem:
        log.error(f"error syncing '{name}': {problem.message()}")
