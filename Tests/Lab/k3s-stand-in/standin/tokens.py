"""`k3s token create`, and the route that rotates the server token."""

import re
import time

from standin import commands, httpclient, jointoken, paths, vault
from standin import settings as config
from standin.apierror import ApiError


def serve(runtime, request):
    """PUT /v1-k3s/token. Servers accept the old token until they restart (pkg/server/token.go, tokenRotate)."""
    if request.method != "PUT":
        raise ApiError(405, "method not allowed")
    layout = runtime.layout
    with commands.error_id("token", 500):
        new = _normalize(request.json()["newToken"] or jointoken.random_password())
        passwords = vault.read_passwd(layout)
        is_shared = passwords["node"] == passwords["server"] and not config.token(runtime.settings, "agent-token")
        vault.write_passwd(layout, new, new if is_shared else passwords["node"])
        authority = paths.read(layout.tls_file("server-ca.crt")).encode()
        paths.write(layout.token_file("token"), jointoken.full(authority, "server", new) + "\n")
        vault.save(runtime.etcd, new, vault.files(layout.server), previous=passwords["server"])
        runtime.password = new
    return ""


def _normalize(text):
    """The password in a server token (pkg/util/token.go, NormalizeToken)."""
    try:
        if password := jointoken.parse(text).password:
            return password
    except jointoken.TokenError:
        pass
    raise ApiError(500, "failed to normalize server token; must be in format K10<CA-HASH>::<USERNAME>:<PASSWORD> or "
                        "<PASSWORD>")


def run(arguments):
    """`k3s token`."""
    return commands.dispatch("token", arguments, {"create": _create})


def _create(settings):
    """Store a bootstrap token for agents and print its full form (pkg/cli/token/token.go, create)."""
    layout, token = paths.Layout(settings["data-dir"]), jointoken.random_bootstrap()
    name, secret = token.split(".")
    data = {"token-id": name, "token-secret": secret, "description": settings["description"],
            "usage-bootstrap-authentication": "true", "usage-bootstrap-signing": "true",
            "auth-extra-groups": "system:bootstrappers:k3s:default-node-token"}
    if settings["ttl"]:
        data["expiration"] = time.strftime(httpclient.STAMP, time.gmtime(time.time() + settings["ttl"]))
    with open(layout.tls_file("server-ca.crt"), "rb") as file:
        authority = file.read()
    tls = httpclient.context(authority, (layout.tls_file("client-admin.crt"), layout.tls_file("client-admin.key")))
    url = re.search(r"server: (\S+)", paths.read(settings["write-kubeconfig"]))[1]
    httpclient.Client(url, tls).json("POST", "/api/v1/namespaces/kube-system/secrets", {
        "metadata": {"name": f"bootstrap-token-{name}"}, "type": "bootstrap.kubernetes.io/token", "stringData": data})
    print(f"{jointoken.PREFIX}{jointoken.ca_hash(authority)}::{token}")
