"""containerd and the pod network of a node (k3s pkg/agent/containerd)."""

import json
import os
import socket

import yaml

from standin import components, flannel, paths, vxlan

REGISTRIES = "/etc/rancher/k3s/registries.yaml"
# What the lab has in place of Docker Hub.
LAB_REGISTRY = "http://10.77.0.1:8000"
# Nodes have no cgroup controllers of their own, and their root is an overlay already.
CONFIG = """\
version = 2
root = "{agent}/containerd"
state = "/run/k3s/containerd"
[grpc]
address = "{socket}"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "{pause}"
disable_cgroup = true
disable_apparmor = true
restrict_oom_score_adj = true
[plugins."io.containerd.grpc.v1.cri".containerd]
snapshotter = "native"
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
runtime_type = "io.containerd.runc.v2"
[plugins."io.containerd.grpc.v1.cri".registry]
config_path = "{agent}/etc/containerd/certs.d"
"""
CNI_CONFIG = """\
[plugins."io.containerd.grpc.v1.cri".cni]
bin_dir = "{programs}"
conf_dir = "{agent}/etc/cni/net.d"
"""


def start(settings, layout, flannel_backend, poll):
    """Start containerd, and try its socket every `poll` seconds."""
    text = CONFIG.format(agent=layout.agent, socket=paths.CONTAINERD_SOCKET,
                         pause=settings["pause-image"] or "rancher/mirrored-pause:3.6")
    # Without flannel, containerd waits for a plugin in its default directories, and the node is not Ready.
    if flannel_backend != "none":
        write_pod_network(settings, layout)
        text += CNI_CONFIG.format(agent=layout.agent, programs=components.runtime_folder())
    write_registries(settings, layout)
    path = f"{layout.agent}/etc/containerd/config.toml"
    paths.write(path, text)
    os.makedirs(f"{layout.agent}/containerd", exist_ok=True)
    components.start("containerd", f"{components.runtime_folder()}/containerd", ["-c", path],
                     output=open(f"{layout.agent}/containerd/containerd.log", "ab"))

    def connect():
        with socket.socket(socket.AF_UNIX) as probe:
            probe.connect(paths.CONTAINERD_SOCKET)
    components.retry("Waiting for containerd startup", connect, poll)


def write_pod_network(settings, layout):
    """Use a bridge in place of flannel. The lab routes 10.42.N.0/24 to the node at 10.77.0.N."""
    path = f"{layout.agent}/etc/cni/net.d/10-lab.conflist"
    # A Node keeps its pod network when its address changes.
    if os.path.exists(path):
        return
    # In /run, because a sandbox's address must not outlive a reboot.
    addresses = {"type": "host-local", "subnet": flannel.pod_subnet(), "dataDir": "/run/k3s/cni"}
    mtu = {"mtu": vxlan.mtu(flannel.interface(settings))} if vxlan.is_enabled() else {}
    paths.write(path, json.dumps({
        "cniVersion": "1.0.0", "name": "cbr0",
        "plugins": [{"type": "bridge", "bridge": "cni0", "isDefaultGateway": True, "hairpinMode": True,
                     "ipam": addresses, **mtu}]}))


def write_registries(settings, layout):
    """Translate the mirrors of registries.yaml, which k3s reads once at its start."""
    mirrors = (yaml.safe_load(paths.read(settings["private-registry"] or REGISTRIES) or "") or {}).get("mirrors") or {}
    for registry in {"docker.io", *mirrors}:
        endpoints = (mirrors.get(registry) or mirrors.get("*") or {}).get("endpoint") or []
        # docker.io itself is never asked.
        text = f'server = "{LAB_REGISTRY}"\n[host]\n' if registry == "docker.io" else "[host]\n"
        text += "".join(f'[host."{url}"]\ncapabilities = ["pull", "resolve"]\n' for url in dict.fromkeys(endpoints))
        paths.write(f"{layout.agent}/etc/containerd/certs.d/{registry.replace('*', '_default')}/hosts.toml", text)
