"""The node that every server and agent runs: its certificates, kubelet, kube-proxy and Node object (k3s pkg/agent)."""

import contextlib
import json
import os
import secrets
import subprocess
import sys
import time

from standin import (
    cloud,
    components,
    containerd,
    flannel,
    httpclient,
    join,
    kubeconfig,
    log,
    network_policy,
    nodeconfig,
    paths,
    preflight,
    timing,
)
from standin import settings as config

# What the lab's nodes lack: cgroup controllers, an upstream resolver and a disk of their own.
LAB_CONFIG = {
    "cgroupsPerQOS": False, "enforceNodeAllocatable": [], "makeIPTablesUtilChains": False, "resolvConf": "",
    "imageMinimumGCAge": "1000h", "evictionHard": {"memory.available": "1Mi"},
}


class PasswordRejected(Exception):
    """The node's name belongs to another machine."""

    def __init__(self):
        super().__init__(
            f"Node password rejected, duplicate hostname or contents of '{paths.NODE_PASSWORD}' may not match "
            "server node-passwd entry, try enabling a unique node name with the --with-node-id flag")


def password():
    """Return the node's password, which is generated once."""
    if not os.path.exists(paths.NODE_PASSWORD):
        os.makedirs(os.path.dirname(paths.NODE_PASSWORD), mode=0o755, exist_ok=True)
        paths.write(paths.NODE_PASSWORD, secrets.token_hex(16) + "\n")
    return paths.read(paths.NODE_PASSWORD).strip()


class Node:
    """This host as a node of a cluster, whose API it reaches at `api_port` on loopback."""

    def __init__(self, settings, layout, api_port):
        self.settings, self.layout, self.api_port = settings, layout, api_port
        self.name, self.address = config.node_name(settings), config.node_address(settings)
        self.url = f"https://127.0.0.1:{api_port}"
        self.certificate = (self._file("client-kubelet.crt"), self._file("client-kubelet.key"))

    def start(self, cluster, runtime_poll):
        """Start the kubelet and the network, and return a client with its credentials."""
        paths.write(self._file("server-ca.crt"), cluster.ca_pem)
        shared = components.retry("Waiting to retrieve agent configuration; server is not ready",
                                  lambda: self._authenticate(cluster), timing.RETRY, (PasswordRejected,))
        preflight.check_node(self.settings, shared)
        subprocess.run(["sysctl", "--quiet", "net.ipv4.ip_forward=1"], check=True)
        # k3s pkg/agent/syssetup/setup.go. Without it, a pod cannot reach a Service's endpoint on the same node.
        subprocess.run(["modprobe", "--quiet", "br_netfilter"])
        if not self.settings["container-runtime-endpoint"]:
            containerd.start(self.settings, self.layout, shared["flannel-backend"], runtime_poll)
        kubelet_start = time.time()
        self._start_kubelet(shared)
        tls = httpclient.context(cluster.ca_pem, self.certificate)
        api = httpclient.Client(self.url, tls)
        components.retry(f"Unable to configure node {self.name}", lambda: self._describe(api, shared), 0.5)
        if shared["flannel-backend"] != "none":
            flannel.start(self.settings, api, self.name, shared["cluster-cidr"][0])
        if not shared["disable-kube-proxy"]:
            self._start_kube_proxy(shared)
        if not shared["disable-network-policy"]:
            network_policy.start(api, self.name, kubelet_start)
        return api

    def _file(self, name):
        return os.path.join(self.layout.agent, name)

    def _authenticate(self, cluster: join.Cluster) -> dict:
        """Fetch the configuration with the node's certificate, or else the token (config.go, getNodeNamedCrt)."""
        if cluster.token.bootstrap and all(map(os.path.exists, self.certificate)):
            with contextlib.suppress(httpclient.HTTPError, httpclient.WireError):
                return self._fetch_configuration(
                    join.Cluster(cluster.url, cluster.token, cluster.ca_pem, certificate=self.certificate))
        return self._fetch_configuration(cluster)

    def _fetch_configuration(self, cluster):
        """Fetch the node's certificates, and return the cluster's settings (k3s pkg/agent/config/config.go)."""
        try:
            shared = cluster.get("/v1-k3s/config", "node")
        except httpclient.HTTPError as problem:
            raise httpclient.WireError(f"failed to retrieve configuration from server: {problem}") from None
        headers = {"Authorization": cluster.token.authorization("node"), "k3s-Node-Name": self.name,
                   "k3s-Node-Password": password(), "k3s-Node-IP": self.address}
        paths.write(self._file("client-ca.crt"), cluster.client.get("/v1-k3s/client-ca.crt", headers))
        for name in ("serving-kubelet", "client-kubelet", "client-kube-proxy"):
            try:
                bundle = cluster.client.get(f"/v1-k3s/{name}.crt", headers)
            except httpclient.HTTPError as problem:
                raise PasswordRejected() if problem.status == 403 else problem from None
            start = bundle.index(b"-----BEGIN EC PRIVATE KEY")
            paths.write(self._file(name + ".crt"), bundle[:start])
            paths.write(self._file(name + ".key"), bundle[start:])
        return shared

    def _start_kubelet(self, shared):
        """Start the kubelet with k3s's flags (k3s pkg/daemons/agent/agent_linux.go)."""
        endpoint = self.settings["container-runtime-endpoint"] or paths.CONTAINERD_SOCKET
        paths.write(self._file("etc/kubelet.json"), json.dumps(LAB_CONFIG | {
            "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration", "failSwapOn": False,
            "containerRuntimeEndpoint": endpoint if "://" in endpoint else f"unix://{endpoint}",
            "authentication": {"x509": {"clientCAFile": self._file("client-ca.crt")}},
            "tlsCertFile": self._file("serving-kubelet.crt"), "tlsPrivateKeyFile": self._file("serving-kubelet.key"),
            "clusterDNS": shared["cluster-dns"], "clusterDomain": shared["cluster-domain"],
            "protectKernelDefaults": self.settings["protect-kernel-defaults"],
            # In place of the cloud controller, which sets this unless the kubelet has its own (k3s issue 9792).
            "providerID": "" if config.is_current() else f"k3s://{self.name}"}))
        flags = {
            "config": self._file("etc/kubelet.json"), "hostname-override": self.name, "node-ip": self.address,
            "kubeconfig": kubeconfig.write(self._file("kubelet.kubeconfig"), self.url, self._file("server-ca.crt"),
                                           self._file("client-kubelet")),
            "node-labels": ",".join(["node.kubernetes.io/instance-type=k3s", *self.settings["node-label"]])}
        if self.settings["bind-address"] and config.at_least(30, 2):  # k3s pkg/agent/config/config.go, ListenAddress
            flags["address"] = self.settings["bind-address"]
        if cloud.is_enabled(shared):
            flags["cloud-provider"] = "external"
        if self.settings["node-taint"]:
            flags["register-with-taints"] = ",".join(self.settings["node-taint"])
        components.start_kubernetes("kubelet", "kubelet", flags, self.settings["kubelet-arg"])

    def _start_kube_proxy(self, shared: dict) -> None:
        """Start kube-proxy with k3s's flags (k3s pkg/daemons/agent/agent_linux.go, kubeProxyArgs)."""
        # k3s parses the flags in its own process, at once. A child process would fail only after READY.
        components.check_flags("kube-proxy", self.settings["kube-proxy-arg"])
        components.start_kubernetes("kube-proxy", "kube-proxy", {
            "proxy-mode": "iptables", "healthz-bind-address": "127.0.0.1", "hostname-override": self.name,
            "cluster-cidr": ",".join(shared["cluster-cidr"]), "conntrack-max-per-core": 0,
            "conntrack-tcp-timeout-established": "0s", "conntrack-tcp-timeout-close-wait": "0s",
            "kubeconfig": kubeconfig.write(self._file("kubeproxy.kubeconfig"), self.url, self._file("server-ca.crt"),
                                           self._file("client-kube-proxy")),
        }, self.settings["kube-proxy-arg"])

    def _describe(self, api, shared):
        """Update labels and annotations at every start (k3s pkg/agent/run.go, configureNode)."""
        addresses = {cloud.INTERNAL_IP: self.address, "k3s.io/hostname": self.name}
        if shared["disable-cloud-controller"]:
            addresses = dict.fromkeys(addresses)
        api.patch(f"/api/v1/nodes/{self.name}", {"metadata": {
            "labels": dict(label.partition("=")[::2] for label in self.settings["node-label"]),
            "annotations": addresses | nodeconfig.annotations(sys.argv[1:], os.environ, self.layout)}})
        log.info(f"Annotations and labels have been set successfully on node: {self.name}")
