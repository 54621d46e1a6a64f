"""The API server, controller manager and scheduler, with k3s's flags (k3s pkg/daemons/control/server.go)."""

import os

from standin import components, encryption, httpclient, kubeconfig, paths
from standin import settings as config


def api_port(settings):
    """Return the API server's own port."""
    return settings["https-listen-port"] + 1


def connect(settings, layout, headers=None):
    """Return a client of this server's API server, as an administrator."""
    tls = httpclient.context(paths.read(layout.tls_file("server-ca.crt")), layout.pair("client-admin"))
    return httpclient.Client(f"https://127.0.0.1:{api_port(settings)}", tls, 20.0, headers)


def start_api_server(settings, layout):
    """Start the API server, wait until it is ready, and return a client."""
    file = layout.tls_file
    issuer = f"https://kubernetes.default.svc.{settings['cluster-domain']}"
    flags = {
        # k3s binds loopback, and its fork of Kubernetes advertises the supervisor's port. The upstream API server
        # advertises its own port as the endpoint of the Service `kubernetes`, so pods must reach that port.
        "bind-address": "0.0.0.0", "secure-port": api_port(settings), "profiling": "false",
        "advertise-address": settings["advertise-address"] or config.node_address(settings),
        "tls-cert-file": file("serving-kube-apiserver.crt"), "tls-private-key-file": file("serving-kube-apiserver.key"),
        "client-ca-file": file("client-ca.crt"), "anonymous-auth": "false", "authorization-mode": "Node,RBAC",
        "enable-bootstrap-token-auth": "true", "enable-admission-plugins": "NodeRestriction",
        "allow-privileged": "true", "service-cluster-ip-range": ",".join(settings["service-cidr"]),
        "service-node-port-range": settings["service-node-port-range"],
        "etcd-servers": "https://127.0.0.1:2379", "etcd-cafile": file("etcd/server-ca.crt"),
        "etcd-certfile": file("etcd/client.crt"), "etcd-keyfile": file("etcd/client.key"),
        "service-account-issuer": issuer, "api-audiences": f"{issuer},k3s",
        "service-account-key-file": file("service.key"), "service-account-signing-key-file": file("service.key"),
        "kubelet-certificate-authority": file("server-ca.crt"), "kubelet-preferred-address-types": "InternalIP",
        "kubelet-client-certificate": file("client-kube-apiserver.crt"),
        "kubelet-client-key": file("client-kube-apiserver.key"),
        "requestheader-client-ca-file": file("request-header-ca.crt"),
        "requestheader-allowed-names": "system:auth-proxy", "requestheader-username-headers": "X-Remote-User",
        "requestheader-group-headers": "X-Remote-Group", "requestheader-extra-headers-prefix": "X-Remote-Extra-",
        "proxy-client-cert-file": file("client-auth-proxy.crt"), "proxy-client-key-file": file("client-auth-proxy.key"),
        "enable-aggregator-routing": "true",
    }
    if settings["secrets-encryption"]:
        flags["encryption-provider-config"] = os.path.join(layout.cred, encryption.CONFIG)
        flags["encryption-provider-config-automatic-reload"] = "true"
    components.start_kubernetes("apiserver", "kube-apiserver", flags, settings["kube-apiserver-arg"])
    api = connect(settings, layout)
    components.retry("Waiting for API server to become available", lambda: api.get("/readyz"), 0.5)
    return api


def start_controllers(settings, layout):
    """Start the controller manager and the scheduler. One that loses its lease exits, and k3s with it."""
    def common(name):
        path = kubeconfig.write(os.path.join(layout.cred, f"{name}.kubeconfig"),
                                f"https://127.0.0.1:{api_port(settings)}", layout.tls_file("server-ca.crt"),
                                layout.tls_file(f"client-{name}"))
        return {"kubeconfig": path, "secure-port": 0, "profiling": "false"}

    components.start_kubernetes("controller-manager", "kube-controller-manager", common("controller") | {
        "root-ca-file": layout.tls_file("server-ca.crt"), "use-service-account-credentials": "true",
        "service-account-private-key-file": layout.tls_file("service.key"), "controllers": "*,tokencleaner",
    }, settings["kube-controller-manager-arg"])
    if not settings["disable-scheduler"]:  # k3s pkg/daemons/control/server.go, Server
        components.start_kubernetes("scheduler", "kube-scheduler", common("scheduler"), settings["kube-scheduler-arg"])
