"""A real etcd member with k3s's settings, and a client for its JSON API (k3s pkg/etcd/etcd.go)."""

import base64
import contextlib
import os
import secrets
import shutil
import subprocess
import time

from standin import components, httpclient, log, paths
from standin import settings as config

CLIENT_PORT, PEER_PORT, METRICS_PORT, JSON_PORT = 2379, 2380, 2381, 2382
TEMPORARY_PORT = 2399
# A power cut in the lab loses no written data, and fsync on the shared disk makes etcd report a slow disk.
COMMON_FLAGS = {"unsafe-no-fsync": "true"}


class NotReady(Exception):
    """Why k3s does not use this member yet."""


def encode(value):
    """Return bytes or text as the JSON API takes them."""
    return base64.b64encode(value.encode() if isinstance(value, str) else value).decode()


class Etcd:
    """A client of this server's member."""

    def __init__(self, layout):
        self.layout = layout
        tls = httpclient.context(paths.read(layout.tls_file("etcd/server-ca.crt")), layout.pair("etcd/client"))
        self.client = httpclient.Client(f"https://127.0.0.1:{JSON_PORT}", tls)

    def call(self, method, body=None, timeout=None):
        """Call a method of the v3 API, such as `maintenance/status`."""
        return self.client.json("POST", f"/v3/{method}", body or {}, timeout=timeout)

    def members(self, timeout=None):
        """Return the members. The read is linearizable, as in k3s's client, so it needs a quorum."""
        return self.call("cluster/member/list", {"linearizable": True}, timeout)["members"]

    def get(self, key):
        """Return the value of a key, or None."""
        found = self.call("kv/range", {"key": encode(key)}).get("kvs")
        return base64.b64decode(found[0]["value"]) if found else None

    def keys(self, prefix):
        """Return the keys that begin with a prefix."""
        found = self.call("kv/range", {"key": encode(prefix), "range_end": encode(prefix + "\x7f"), "keys_only": True})
        return [base64.b64decode(entry["key"]).decode() for entry in found.get("kvs", [])]

    def put(self, key, value):
        """Set a key."""
        self.call("kv/put", {"key": encode(key), "value": encode(value)})

    def delete(self, key):
        """Delete a key."""
        self.call("kv/deleterange", {"key": encode(key)})

    def save_snapshot(self, path):
        """Write a snapshot of this member, which needs no quorum."""
        control(self.layout, [f"https://127.0.0.1:{CLIENT_PORT}"], "snapshot", "save", path)


def peer_client(layout, url):
    """Return a client of a member's peer port."""
    tls = httpclient.context(paths.read(layout.tls_file("etcd/peer-ca.crt")), layout.pair("etcd/peer-server-client"))
    return httpclient.Client(url, tls, 2.0)


def control(layout, endpoints, *words):
    """Run etcdctl with k3s's client certificate."""
    certificate, key = layout.pair("etcd/client")
    run_tool("etcdctl", f"--endpoints={','.join(endpoints)}", "--cert", certificate, "--key", key,
             "--cacert", layout.tls_file("etcd/server-ca.crt"), "--command-timeout=20s", *words)


def run_tool(name, *words):
    """Run etcdctl or etcdutl; raise WireError with its error."""
    ran = subprocess.run([f"{components.ETCD}/{name}", *words], capture_output=True, text=True)
    if ran.returncode:
        raise httpclient.WireError(components.reason(ran.stderr.splitlines()))


def member_name(settings, layout):
    """Return the member's name: the node's name with a suffix that lasts as long as the data directory."""
    path = os.path.join(layout.etcd, "name")
    if not os.path.exists(path):
        os.makedirs(layout.etcd, mode=0o700, exist_ok=True)
        paths.write(path, f"{config.node_name(settings)}-{secrets.token_hex(4)}")
    return paths.read(path)


def peer_url(settings):
    """Return the URL at which other members reach this one."""
    return f"https://{config.node_address(settings)}:{PEER_PORT}"


def start(settings, layout, initial_flags, on_exit=None):
    """Start this server's member. Without `initial_flags` it resumes from its data directory, or starts a cluster."""
    address, name = config.node_address(settings), member_name(settings, layout)

    def urls(port):
        return f"https://127.0.0.1:{port},https://{address}:{port}"

    def exited(lines):
        # k3s keeps running without its member, until it loses its leases (k3s pkg/daemons/executor/etcd.go).
        if any("the member has been permanently removed from the cluster" in line for line in lines):
            paths.write(layout.tombstone, "")
            log.info("This node has been removed from the cluster - please restart k3s to rejoin the cluster")
        else:
            log.fatal(f"etcd exited: {components.reason(lines)}")

    flags = COMMON_FLAGS | {
        "name": name, "data-dir": layout.etcd, "initial-cluster": f"{name}={peer_url(settings)}",
        "initial-advertise-peer-urls": peer_url(settings), "advertise-client-urls": f"https://{address}:{CLIENT_PORT}",
        "listen-peer-urls": urls(PEER_PORT), "listen-client-urls": urls(CLIENT_PORT),
        "listen-client-http-urls": f"https://127.0.0.1:{JSON_PORT}",
        "listen-metrics-urls": f"http://127.0.0.1:{METRICS_PORT}",
        "heartbeat-interval": 500, "election-timeout": 5000, "snapshot-count": 10000,
        "experimental-initial-corrupt-check": "true",
    } | tls_flags(layout, "", "server-client", "server-ca") | tls_flags(
        layout, "peer-", "peer-server-client", "peer-ca") | initial_flags
    return components.start("etcd", f"{components.ETCD}/etcd", components.arguments(flags, settings["etcd-arg"]),
                            on_exit=on_exit or exited)


def tls_flags(layout, prefix, pair, authority):
    """Return the flags that make a port demand a client certificate."""
    certificate, key = layout.pair(f"etcd/{pair}")
    return {f"{prefix}cert-file": certificate, f"{prefix}key-file": key, f"{prefix}client-cert-auth": "true",
            f"{prefix}trusted-ca-file": layout.tls_file(f"etcd/{authority}.crt")}


def test(client, settings, layout):
    """Raise unless this member votes under its own name and address (k3s pkg/etcd/etcd.go, Test)."""
    status = client.call("maintenance/status")
    if status.get("isLearner"):
        raise NotReady("this server has not yet been promoted from learner to voting member")
    members = [f"{member.get('name', '')}={member['peerURLs'][0]}" for member in client.members()]
    own = f"{member_name(settings, layout)}={peer_url(settings)}"
    if own not in members:
        raise NotReady(f"this server is a not a member of the etcd cluster. Found [{' '.join(members)}], expect: {own}")
    client.call("maintenance/defragment")
    for alarm in client.call("maintenance/alarm", {"action": "GET"}).get("alarms", []):
        if config.at_least(31, 3):  # clearAlarms then only disarms this member's NOSPACE
            if alarm["memberID"] != status["header"]["member_id"]:
                continue
            if alarm["alarm"] != "NOSPACE":
                raise NotReady(f"failed to disarm etcd alarms: {alarm['alarm']} alarm must be disarmed manually")
        log.warning(f"Alarm on etcd member {alarm['memberID']}: {alarm['alarm']}")
        client.call("maintenance/alarm", {"action": "DEACTIVATE", **alarm})


class Temporary(Etcd):
    """A client of the temporary member, which needs no certificates: those may be what it has to provide."""

    def __init__(self):
        self.client = httpclient.Client(f"http://127.0.0.1:{TEMPORARY_PORT}", None)


@contextlib.contextmanager
def temporary(layout):
    """Run a single member on a copy of the data directory (k3s pkg/etcd/etcd.go, StartEmbeddedTemporary)."""
    folder, client, stopping = layout.etcd + "-tmp", Temporary(), []
    shutil.rmtree(folder, ignore_errors=True)
    subprocess.run(["cp", "-a", "--sparse=always", layout.etcd, folder], check=True)
    words = components.arguments(COMMON_FLAGS | {
        "data-dir": folder, "force-new-cluster": "true", "heartbeat-interval": 10, "election-timeout": 100,
        "listen-client-urls": client.client.url, "advertise-client-urls": client.client.url,
        "listen-peer-urls": f"http://127.0.0.1:{TEMPORARY_PORT + 1}", "log-level": "error"})
    process = components.start("etcd", f"{components.ETCD}/etcd", words, on_exit=lambda lines: stopping or log.fatal(
        f"Failed to reconcile with temporary etcd: {components.reason(lines)}"))
    try:
        components.retry("Failed to test temporary data store connection", lambda: client.keys("/bootstrap"), 0.1)
        yield client
    finally:
        stopping.append(True)
        process.kill()
        process.wait()
        shutil.rmtree(folder)


def set_aside(layout, label):
    """Rename the data directory; k3s never deletes it."""
    shutil.move(layout.etcd, f"{layout.etcd}-{label}-{int(time.time())}")
