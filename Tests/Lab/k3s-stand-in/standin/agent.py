"""`k3s agent`: a node that reaches the servers through a load balancer on loopback."""

import contextlib
import json
import os
import signal
import time
import urllib.parse

from standin import components, join, log, network, node, paths, preflight, timing
from standin import settings as config
from standin.httpclient import HTTPError, WireError
from standin.version import VERSION

BALANCER_PORT = 6444


class Balancer:
    """The known servers, kept on disk; `server` is the fallback (k3s pkg/agent/loadbalancer)."""

    def __init__(self, layout, url):
        self.path = os.path.join(layout.agent, "etc", "k3s-agent-load-balancer.json")
        self.url = url
        known = paths.read_json(self.path) or {}
        self.servers = known["ServerAddresses"] if known.get("ServerURL") == url else []

    def targets(self):
        """Return (host, port) of each server to try."""
        urls = [urllib.parse.urlsplit(one) for one in (*(f"https://{server}" for server in self.servers), self.url)]
        return [(url.hostname, url.port or 443) for url in urls]

    def follow(self, client):
        """Keep the list of servers current."""
        while True:
            with contextlib.suppress(HTTPError, WireError):
                servers = client.json("GET", "/v1-k3s/apiservers")
                if servers and servers != self.servers:
                    self.servers = servers
                    paths.write(self.path, json.dumps({"ServerURL": self.url, "ServerAddresses": servers}))
            time.sleep(timing.SERVER_LIST_PERIOD)


def trust(url, token):
    """Wait until a server presents the CA that the token names."""
    while True:
        try:
            return join.trust(url, token)
        except join.JoinError as problem:
            log.error(str(problem))
        time.sleep(timing.RETRY)


def start(settings):
    """Join the cluster, report READY when the network has started, and keep following the servers."""
    log.info(f"Starting k3s agent {VERSION} (stand-in)")
    layout = paths.Layout(settings["data-dir"])
    os.makedirs(layout.agent, mode=0o700, exist_ok=True)
    components.unpack(layout)
    balancer, port = Balancer(layout, settings["server"]), settings["lb-server-port"] or BALANCER_PORT
    network.forward("127.0.0.1", port, balancer.targets)
    log.info(f"Running load balancer k3s-agent-load-balancer 127.0.0.1:{port} -> [{' '.join(balancer.servers)}]")
    cluster = trust(f"https://127.0.0.1:{port}", config.token(settings))
    if cluster.warning:
        log.warning(cluster.warning)
    api = node.Node(settings, layout, port).start(cluster, timing.AGENT_RUNTIME_POLL)
    log.info("k3s agent is up and running")
    components.notify_ready()
    api.close()  # a connection that has reached the API server cannot reach the supervisor
    balancer.follow(api)


def run(arguments):
    """Run the agent until SIGTERM."""
    signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
    settings = config.load_or_exit("agent", arguments)
    try:
        preflight.check(settings, "agent")
        start(settings)
    except config.SettingsError as problem:
        log.fatal(str(problem))
