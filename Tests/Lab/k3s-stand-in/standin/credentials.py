"""The CAs, certificates, passwords and token files that a server generates at every start.

The source is k3s pkg/daemons/control/deps/deps.go (GenServerDeps) and pkg/server/server.go (printTokens).
"""

import ipaddress
import os

from standin import bootstrap, certificates, encryption, jointoken, paths, pki, vault
from standin import settings as config


def api_service_address(settings):
    """Return the ClusterIP of the Service `kubernetes`."""
    return str(ipaddress.ip_network(settings["service-cidr"][0])[1])


def generate(settings, layout):
    """Create what is missing and renew what expires. Return the server's password."""
    if not os.path.exists(layout.tls_file("server-ca.key")):
        pki.create_authorities(layout)
    address = config.node_address(settings)
    hosts = ["kubernetes", "kubernetes.default", "kubernetes.default.svc",
             f"kubernetes.default.svc.{settings['cluster-domain']}", "localhost", "127.0.0.1",
             api_service_address(settings), address, config.node_name(settings), settings["advertise-address"],
             *settings["node-external-ip"], *settings["tls-san"]]
    certificates.ensure_all(layout, list(filter(None, hosts)), address)
    paths.remove(layout.tls_file(certificates.RENEW_SERVING))
    password = bootstrap.server_password(settings, layout) or jointoken.random_password()
    agent_token = config.token(settings, "agent-token")
    node_password = jointoken.parse(agent_token).password if agent_token else password
    vault.write_passwd(layout, password, node_password)
    encryption.ensure(layout, settings)
    write_tokens(layout, password, node_password)
    return password


def write_tokens(layout, password, node_password):
    """Write server/token. node-token is a link to it, and so is agent-token unless agents have their own."""
    ca = paths.read(layout.tls_file("server-ca.crt")).encode()
    paths.write(layout.token_file("token"), jointoken.full(ca, "server", password) + "\n")
    for name in ("node-token", "agent-token"):
        paths.remove(layout.token_file(name))
        if name == "agent-token" and node_password != password:
            paths.write(layout.token_file(name), jointoken.full(ca, "node", node_password) + "\n")
        else:
            os.symlink(layout.token_file("token"), layout.token_file(name))
