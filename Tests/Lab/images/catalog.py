"""The container images of the lab's registry. The same components always give the same digests."""

import functools
import io
import os
import subprocess
import tarfile

HERE = os.path.dirname(os.path.abspath(__file__))


def find(name, tag, mirror):
    """Return (layers, OCI runtime configuration) of an image, or None if the registry does not have it."""
    match name, tag:
        case "rancher/mirrored-pause", "3.6":
            return [busybox()], {"Entrypoint": ["sleep", "2147483647"], "User": "65535:65535"}
        case "library/busybox", "1":
            return [busybox()], {"Cmd": ["sh"]}
        case "lab/web", "1" | "2":
            return [busybox({"bin/web": f"{HERE}/web.sh"})], {"Cmd": ["web"], "Env": [f"IMAGE_TAG={tag}"]}
    return None


@functools.cache
def component(name):
    """Return the directory of a component, which is downloaded if necessary."""
    return subprocess.check_output([f"{HERE}/../components", name], text=True).strip()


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
