"""The container images and charts that the mirror serves. The same inputs always give the same bytes."""

import functools
import glob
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
POSTGRES = "usr/lib/postgresql/17"
CHARTS = {f"web-{tag}.0.0.tgz": {"apiVersion": "v2", "name": "web", "version": f"{tag}.0.0", "appVersion": tag}
          for tag in "12"}


def find(name, tag, mirror):
    """Return (layer, OCI runtime configuration) of an image, or None if the registry does not have it."""
    match name, tag:
        case "rancher/mirrored-pause", "3.6":
            return busybox(), {"Entrypoint": ["sleep", "2147483647"], "User": "65535:65535"}
        case ("library/busybox", "1") | ("rancher/mirrored-library-busybox", "1.37.0"):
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
        case "rancher/mirrored-coredns-coredns", _ if tag.startswith("1.8.4-"):
            layer = busybox({"bin/coredns": component("coredns") + "/coredns"})
            return layer, {"Entrypoint": ["coredns"], "Env": [f"IMAGE_TAG={tag}", "GOMAXPROCS=1"]}
        case "lab/postgres", "17":
            files = application(
                [f"{POSTGRES}/bin/postgres", f"{POSTGRES}/bin/initdb"], f"{POSTGRES}/lib/plpgsql.so",
                f"{POSTGRES}/lib/dict_snowball.so", "usr/share/zoneinfo/UTC", "usr/share/postgresql/17/*",
                "usr/share/postgresql/17/t*/*", "usr/share/postgresql/17/extension/plpgsql*")
            layer = busybox(files | {"bin/start": f"{HERE}/postgres.sh", "etc/passwd": f"{HERE}/postgres.passwd"})
            # SIGINT is PostgreSQL's fast shutdown, which does not wait for clients.
            return layer, {"Cmd": ["start"], "Env": [f"PATH=/{POSTGRES}/bin:/bin"], "User": "999",
                           "StopSignal": "SIGINT"}
        case "lab/ledger", "1":
            layer = busybox(application([f"{POSTGRES}/bin/psql"]) | {"www/cgi-bin/ledger": f"{HERE}/ledger.sh"})
            return layer, {"Cmd": until_terminated("httpd -f -p 8080 -h /www"), "Env": [f"PATH=/{POSTGRES}/bin:/bin"]}
        case "lab/webhook", "1":
            layer = busybox(application(["usr/bin/socat"]) | {"bin/webhook": f"{HERE}/webhook.sh"})
            listener = "OPENSSL-LISTEN:8443,fork,reuseaddr,verify=0,cert=/tls/tls.crt,key=/tls/tls.key"
            return layer, {"Cmd": until_terminated(f"/usr/bin/socat -t 10 {listener} EXEC:webhook")}
        case "lab/operator", "1":
            layer = busybox({"bin/operator": f"{HERE}/operator.sh", "bin/kubectl": component(KUBECTL) + "/kubectl"})
            return layer, {"Cmd": until_terminated("operator"), "Env": ["HOME=/tmp", "GOMAXPROCS=1"]}
    return None


def until_terminated(command: str) -> list[str]:
    """Return a command line that exits on SIGTERM, which process 1 otherwise ignores."""
    return ["sh", "-c", f"trap 'exit 0' TERM; {command} & wait $!"]


def application(programs: list[str], *patterns: str) -> dict[str, str]:
    """Return programs of the component `applications`, their libraries, and the files that match the patterns."""
    root = component("applications")
    libraries = f"{root}/usr/lib/{platform.machine()}-linux-gnu"
    loader = f"{libraries}/{os.path.basename(LOADER)}"
    sources = [path for pattern in (*programs, *patterns) for path in glob.glob(f"{root}/{pattern}")]
    for program in programs:
        listing = subprocess.check_output(
            [loader, "--inhibit-cache", "--library-path", libraries, "--list", f"{root}/{program}"], text=True)
        sources += re.findall(rf"=> ({re.escape(root)}/\S+)", listing)
    files = {os.path.relpath(path, root): path for path in sources if os.path.isfile(path)}
    return files | {LOADER.lstrip("/"): loader}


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
        for path in ("values.yaml", "templates/claim.yaml", "templates/deployment.yaml"):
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
