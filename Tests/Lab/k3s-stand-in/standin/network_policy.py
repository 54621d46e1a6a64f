"""The start of the network policy controller, which precedes an agent's READY (k3s pkg/agent/netpol/netpol.go).

No policy is enforced.
"""

import contextlib
import time

from standin import cloud, httpclient, log, timing
from standin import settings as config
from standin.httpclient import HTTPError, WireError

FAILED = "failed to start networking: "


def start(api: httpclient.Client, name: str, kubelet_start: float) -> None:
    """Wait for the Node, and raise if kube-router would not find its address on an interface."""
    node = await_node(api, name, time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(kubelet_start)))
    # kube-router v2.5 (k3s 573da0d41), pkg/utils/node.go.
    if config.is_current():
        own = [one["local"] for link in config.ip("address", "show") for one in link["addr_info"]]
        internal = [one["address"] for one in node["status"].get("addresses", []) if one["type"] == "InternalIP"]
        if not internal or internal[0] not in own:
            raise config.SettingsError(f"{FAILED}unable to initialize network policy controller: error getting node "
                                       "subnet: failed to find interface with specified node ip")
    log.info("Starting network policy controller")


def await_node(api: httpclient.Client, name: str, since: str) -> dict:
    """Return the Node once it is initialized and, from k3s 7e253dbf0 on, has reported Ready since that time.

    k3s uses the start of the controller, which precedes the kubelet's first Ready heartbeat. Here it would not, because
    the supervisor is slower and the lab's network plugin exists earlier.
    """
    needs_heartbeat = config.has_backport((31, 14), (32, 10), (33, 6), (34, 2))
    limit = 900 if needs_heartbeat else float("inf") if config.at_least(29, 5) else 60
    deadline = time.monotonic() + limit
    while time.monotonic() < deadline:
        with contextlib.suppress(HTTPError, WireError):
            node = api.json("GET", f"/api/v1/nodes/{name}")
            is_ready = any(one["type"] == "Ready" and one["status"] == "True" and one["lastHeartbeatTime"] >= since
                           for one in node["status"].get("conditions", []))
            if (is_ready or not needs_heartbeat) and not cloud.is_uninitialized(node):
                return node
        time.sleep(timing.NODE_POLL)
    raise config.SettingsError(f"{FAILED}network policy controller failed to wait for {cloud.TAINT} taint to be "
                               f"removed from Node {name}: context deadline exceeded")
