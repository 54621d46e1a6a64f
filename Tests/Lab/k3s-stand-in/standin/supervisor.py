"""The paths that k3s serves beside Kubernetes, and who may call them (k3s pkg/server/router.go)."""

import hmac

from standin import (
    authorities,
    bootstrap,
    encryption,
    etcd,
    log,
    network,
    nodepassword,
    paths,
    pki,
    snapshot,
    tokens,
    vault,
)
from standin import settings as config
from standin.apierror import ApiError
from standin.httpclient import HTTPError, WireError

ANYONE, AGENT, SERVER = "anyone", "agent", "server"


class Runtime:
    """What the parts of a running server share."""

    def __init__(self, settings, layout, password):
        self.settings, self.layout, self.password = settings, layout, password
        self.node_name, self.address = config.node_name(settings), config.node_address(settings)
        self.etcd = etcd.Etcd(layout)
        # Read once: after a rotation, a server accepts the old token and shows the old CA until it restarts.
        self.passwords = vault.read_passwd(layout)
        self.server_ca = paths.read(layout.tls_file("server-ca.crt"))
        self._api = None

    @property
    def api(self):
        """The client of this server's API server, as an administrator."""
        if self._api is None:
            raise ApiError(503, "runtime core not ready")
        return self._api

    @api.setter
    def api(self, client):
        self._api = client


def serve(runtime, request):
    """Return the response to a request, or raise ApiError."""
    if request.route not in ROUTES:
        raise ApiError(404, "the server could not find the requested resource")
    role, handler = ROUTES[request.route]
    is_local_info = request.route == "/db/info" and request.peer in network.LOOPBACKS
    try:
        if role != ANYONE and not is_local_info:
            authorize(runtime, request, role)
        return handler(runtime, request)
    except (HTTPError, WireError) as problem:
        log.error(f"Sending HTTP 500 response to {request.peer}: {problem}")
        raise ApiError(500, str(problem)) from None


def authorize(runtime, request, role):
    """Raise unless the caller has the role. The user `server` is no agent (k3s pkg/server/auth/auth.go)."""
    user, password = request.basic_credentials()
    scheme, _, bearer = request.headers.get("Authorization", "").partition(" ")
    if user in runtime.passwords and hmac.compare_digest(runtime.passwords[user].encode(), password.encode()):
        found = SERVER if user == "server" else AGENT
    elif "system:nodes" in request.groups or scheme == "Bearer" and is_bootstrap_token(runtime, bearer):
        found = AGENT
    elif request.groups:
        found = None
    else:
        log.error(f"Failed to authenticate request from {request.peer}: invalid username/password combination")
        raise ApiError(401, "not authorized")
    if found != role:
        raise ApiError(403, "forbidden")


def is_bootstrap_token(runtime, token):
    """Ask the API server whether a token from `k3s token create` is valid."""
    review = runtime.api.json("POST", "/apis/authentication.k8s.io/v1/tokenreviews", {"spec": {"token": token}})
    return "system:bootstrappers" in review["status"].get("user", {}).get("groups", [])


def serving_certificate(runtime, request):
    """Return the kubelet's serving certificate and key."""
    name = nodepassword.verify(runtime, request)
    hosts = [name, "localhost", "127.0.0.1", *filter(None, request.headers.get("k3s-Node-IP", "").split(","))]
    return b"".join(pki.Authority(runtime.layout, "server-ca").issue(name, hosts=hosts, server=True)).decode()


def client_certificate(runtime, request):
    """Return the kubelet's client certificate and key."""
    user = f"system:node:{nodepassword.verify(runtime, request)}"
    return b"".join(
        pki.Authority(runtime.layout, "client-ca").issue(user, groups=["system:nodes"], client=True)).decode()


def kube_proxy_certificate(runtime: Runtime, _: object) -> str:
    """Return the certificate and key that every kube-proxy shares."""
    return "".join(map(paths.read, runtime.layout.pair("client-kube-proxy")))


def agent_configuration(runtime: Runtime, _: object) -> dict:
    """Return the settings that nodes take from a server."""
    return bootstrap.critical_values(runtime.settings) | {"disable-kube-proxy": runtime.settings["disable-kube-proxy"]}


def api_servers(runtime, _):
    """Return the addresses of the running API servers."""
    endpoints = runtime.api.json("GET", "/api/v1/namespaces/default/endpoints/kubernetes")
    return [f"{address['ip']}:{runtime.settings['https-listen-port']}"
            for subset in endpoints.get("subsets", []) for address in subset.get("addresses", [])]


def bootstrap_data(runtime, request):
    """Return the CAs and keys from disk; from v1.32.3 on, from etcd if possible (k3s pkg/cluster/bootstrap.go)."""
    if config.at_least(32, 3):
        try:
            return vault.load(runtime.etcd, request.basic_credentials()[1]) or vault.files(runtime.layout.server)
        except (HTTPError, WireError, vault.WrongToken) as problem:
            log.warning(f"Failed to retrieve HTTP bootstrap data from datastore; falling back to disk: {problem}")
    return vault.files(runtime.layout.server)


def etcd_members(runtime, _):
    """Return etcd's members, with numeric IDs as Go encodes them (k3s pkg/etcd/etcd.go, infoHandler)."""
    return {"members": [member | {"ID": int(member["ID"])} for member in runtime.etcd.members(timeout=2.0)]}


ROUTES = {
    "/ping": (ANYONE, lambda *_: "pong"),
    "/cacerts": (ANYONE, lambda runtime, _: runtime.server_ca),
    "/v1-k3s/config": (AGENT, agent_configuration),
    "/v1-k3s/client-ca.crt": (AGENT, lambda runtime, _: paths.read(runtime.layout.tls_file("client-ca.crt"))),
    "/v1-k3s/serving-kubelet.crt": (AGENT, serving_certificate),
    "/v1-k3s/client-kubelet.crt": (AGENT, client_certificate),
    "/v1-k3s/client-kube-proxy.crt": (AGENT, kube_proxy_certificate),
    "/v1-k3s/apiservers": (AGENT, api_servers),
    "/v1-k3s/server-bootstrap": (SERVER, bootstrap_data),
    "/v1-k3s/token": (SERVER, tokens.serve),
    "/v1-k3s/encrypt/status": (SERVER, encryption.serve_status),
    "/v1-k3s/encrypt/config": (SERVER, encryption.serve_config),
    "/v1-k3s/cert/cacerts": (SERVER, authorities.serve),
    "/db/info": (SERVER, etcd_members),
    "/db/snapshot": (SERVER, snapshot.serve),
}
