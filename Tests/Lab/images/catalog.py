"""The container images and charts that the mirror serves. The same inputs always give the same bytes."""

import functools
import gzip
import io
import json
import os
import platform
import re
import subprocess
import tarfile

HERE = os.path.dirname(os.path.abspath(__file__))
KUBECTL = "kubernetes-1.29.4"  # statically linked, unlike later builds; serves every tag of rancher/kubectl
LOADER = {"x86_64": "/lib64/ld-linux-x86-64.so.2", "aarch64": "/lib/ld-linux-aarch64.so.1"}[platform.machine()]
CHARTS = {f"web-{tag}.0.0.tgz": {"apiVersion": "v2", "name": "web", "version": f"{tag}.0.0", "appVersion": tag}
          for tag in "12"}


def find(name, tag, mirror):
    """Return (layer, OCI runtime configuration) of an image, or None if the registry does not have it."""
    match name, tag:
        case "rancher/mirrored-pause", "3.6":
            return busybox(), {"Entrypoint": ["sleep", "2147483647"], "User": "65535:65535"}
        case "library/busybox", "1":
            return busybox(), {"Cmd": ["sh"]}
        case "lab/web", "1" | "2":
            return busybox({"bin/web": f"{HERE}/web.sh"}), {"Cmd": ["web"], "Env": [f"IMAGE_TAG={tag}"]}
        case "rancher/system-upgrade-controller", _ if re.fullmatch(r"v0\.\d+\.\d+", tag):
            layer = busybox({"bin/system-upgrade-controller": f"{HERE}/system-upgrade-controller.sh"})
            return layer, {"Entrypoint": ["system-upgrade-controller"], "Env": [f"IMAGE_TAG={tag}"], "User": "65534"}
        case "rancher/kubectl", _:
            return busybox({"bin/kubectl": component(KUBECTL) + "/kubectl"}), {"Entrypoint": ["kubectl"]}
        case "rancher/k3s-upgrade", _ if os.path.isfile(k3s := f"{mirror}/{tag.replace('-k3s', '+k3s')}/k3s"):
            layer = busybox({"bin/k3s-upgrade": f"{HERE}/k3s-upgrade.sh", "opt/k3s": k3s,
                             "bin/kubectl": component(KUBECTL) + "/kubectl"})
            return layer, {"Entrypoint": ["k3s-upgrade"], "Cmd": ["upgrade"]}
        case "rancher/klipper-helm", _:
            layer = busybox({"bin/klipper-helm": f"{HERE}/klipper-helm.sh", "bin/helm": component("helm") + "/helm"})
            return layer, {"Entrypoint": ["klipper-helm"], "Env": ["HOME=/tmp"], "User": "1000"}
        case "rancher/local-path-provisioner", _ if re.fullmatch(r"v0\.0\.\d+", tag):
            layer = busybox({"bin/local-path-provisioner": f"{HERE}/local-path-provisioner.sh",
                             "bin/kubectl": component(KUBECTL) + "/kubectl"})
            return layer, {"Cmd": ["local-path-provisioner"], "Env": [f"IMAGE_TAG={tag}", "HOME=/tmp"]}
        case "restic/restic", "0.18.1":
            # conda-forge's build needs no library, but it is position-independent and so needs the dynamic loader.
            layer = busybox({"usr/bin/restic": component("restic") + "/restic", LOADER.lstrip("/"): LOADER})
            return layer, {"Entrypoint": ["/usr/bin/restic"], "Env": ["PATH=/usr/bin:/bin", "HOME=/root"]}
    return None


def chart_file(name):
    """Return a file of the chart repository, or None. Version N.0.0 of the chart `web` runs lab/web:N."""
    if name == "index.yaml":
        entries = [{**chart, "urls": [file]} for file, chart in CHARTS.items()]
        return json.dumps({"apiVersion": "v1", "entries": {"web": entries}}).encode()
    if name not in CHARTS:
        return None
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w") as archive:
        add(archive, "web/Chart.yaml", json.dumps(CHARTS[name]).encode())
        for path in ("values.yaml", "templates/deployment.yaml"):
            with open(f"{HERE}/web-chart/{path}", "rb") as file:
                add(archive, f"web/{path}", file.read())
    return gzip.compress(buffer.getvalue(), mtime=0)


@functools.cache
def component(name):
    """Return the directory of a component. `lab up` and `mirror` have downloaded it: the lab has no route out."""
    return subprocess.check_output([f"{HERE}/../components", "--cached", name], text=True).strip()


def busybox(files=None):
    """Return a layer with busybox and the given files.

    containerd's native snapshotter copies the whole file system for each layer, so one layer is cheapest.
    """
    program = component("runtime-trixie") + "/busybox"
    files = {"bin/busybox": program, **(files or {})}
    applets = subprocess.check_output([program, "--list"], text=True).split()
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w") as archive:
        add(archive, "tmp", type=tarfile.DIRTYPE, mode=0o1777)
        for directory in sorted({os.path.dirname(path) for path in files}):
            add(archive, directory, type=tarfile.DIRTYPE)
        for path, source in sorted(files.items()):
            with open(source, "rb") as file:
                add(archive, path, file.read())
        for applet in applets:
            if f"bin/{applet}" not in files:
                add(archive, f"bin/{applet}", type=tarfile.SYMTYPE, linkname="busybox")
    return buffer.getvalue()


def add(archive, path, data=b"", **attributes):
    """Add an entry that root owns and that has no timestamp."""
    entry = tarfile.TarInfo(path)
    for key, value in {"mode": 0o755, "size": len(data), **attributes}.items():
        setattr(entry, key, value)
    archive.addfile(entry, io.BytesIO(data))
