"""Packaged components, which every server writes and applies at each start (k3s pkg/deploy)."""

import hashlib
import os
import pkgutil
import string
import time

import yaml

from standin import components, crds, httpclient, log, paths, reconciler, timing
from standin.version import VERSION

PACKAGED = ("coredns",)
ADDONS = "/apis/k3s.cattle.io/v1/namespaces/kube-system/addons"
OBJECT_SET = "objectset.rio.cattle.io"


def run(api: httpclient.Client, settings: dict, layout: paths.Layout, node_name: str) -> None:
    """Write the manifests, then apply them. As in k3s, READY does not wait for this."""
    addons = [Addon(api, name, layout, node_name) for name in PACKAGED]
    os.makedirs(layout.manifests, mode=0o700, exist_ok=True)
    for addon in addons:
        if addon.name not in settings["disable"]:
            log.info(f"Writing manifest: {addon.path}")
            paths.write(addon.path, render(addon.name, settings))
    crds.ensure(api, "k3s.cattle.io", "Addon", "addons")
    # controller.go, listFilesIn: only a server that still has the file deletes a disabled component.
    for addon in filter(lambda addon: os.path.exists(addon.path), addons):
        if addon.name in settings["disable"]:
            components.retry("Failed to process config", addon.delete, timing.DEPLOY_RETRY)
        elif not os.path.exists(addon.path + ".skip"):
            components.retry("Failed to process config", addon.apply, timing.DEPLOY_RETRY)


def render(name: str, settings: dict) -> str:
    """Return a manifest with this server's settings and version (k3s pkg/server/server.go, stageFiles)."""
    registry = settings["system-default-registry"]
    return string.Template(pkgutil.get_data("standin", f"{name}.yaml").decode()).substitute(
        domain=settings["cluster-domain"], address=settings["cluster-dns"][0],
        registry=f"{registry}/" if registry else "", version=VERSION.replace("+", "-"))


def object_path(item: dict) -> str:
    """Return the API path of an object whose plural is regular."""
    group = "api/v1" if item["apiVersion"] == "v1" else f"apis/{item['apiVersion']}"
    scope = f"/namespaces/{item['metadata']['namespace']}" if "namespace" in item["metadata"] else ""
    return f"/{group}{scope}/{item['kind'].lower()}s/{item['metadata']['name']}"


def group_version_kind(item: dict) -> str:
    """Return an object's type as Go's GroupVersionKind prints it."""
    group, _, version = item["apiVersion"].rpartition("/")
    return f"{group}/{version}, Kind={item['kind']}"


class Addon:
    """A manifest file, and the Addon object that records it."""

    def __init__(self, api: httpclient.Client, name: str, layout: paths.Layout, node_name: str) -> None:
        self.api, self.name, self.node_name = api, name, node_name
        self.path = os.path.join(layout.manifests, f"{name}.yaml")

    def apply(self) -> None:
        """Apply every object, and only then record the file's checksum (controller.go, deploy)."""
        addon = reconciler.request_unless_absent(self.api, "GET", f"{ADDONS}/{self.name}") or self.api.json(
            "POST", ADDONS, {"apiVersion": "k3s.cattle.io/v1", "kind": "Addon", "metadata": {"name": self.name},
                             "spec": {"source": self.path}})
        text = paths.read(self.path)
        items = list(yaml.safe_load_all(text))
        self._report(addon, "Normal", "ApplyingManifest", f'Applying manifest at "{self.path}"')
        try:
            for item in items:
                self._apply_object(item)
        except httpclient.HTTPError as problem:
            self._report(addon, "Warning", "ApplyManifestFailed",
                         f'Applying manifest at "{self.path}" failed: {problem.message()}')
            raise
        self._report(addon, "Normal", "AppliedManifest", f'Applied manifest at "{self.path}"')
        self.api.patch(f"{ADDONS}/{self.name}", {
            "metadata": {"annotations": {"addon.k3s.cattle.io/gvks": ";".join(map(group_version_kind, items))}},
            "spec": {"source": self.path, "checksum": hashlib.sha256(text.encode()).hexdigest()}})

    def delete(self) -> None:
        """Delete the objects, the Addon and the file (controller.go, delete)."""
        for item in yaml.safe_load_all(paths.read(self.path)):
            reconciler.delete(self.api, object_path(item))
        reconciler.delete(self.api, f"{ADDONS}/{self.name}")
        paths.remove(self.path)

    def _apply_object(self, item: dict) -> None:
        """Apply an object with its owner's annotations and their hash (wrangler pkg/apply/desiredset_apply.go)."""
        owner = {"id": "", "owner-gvk": "k3s.cattle.io/v1, Kind=Addon", "owner-name": self.name,
                 "owner-namespace": "kube-system"}
        digest = hashlib.sha1("".join(owner.values()).encode()).hexdigest()
        item["metadata"].setdefault("labels", {})[f"{OBJECT_SET}/hash"] = digest
        item["metadata"]["annotations"] = {f"{OBJECT_SET}/{key}": value for key, value in owner.items()}
        self.api.json("PATCH", f"{object_path(item)}?force=true&fieldManager=deploy@{self.node_name}", item,
                      {"Content-Type": "application/apply-patch+yaml"})

    def _report(self, addon: dict, severity: str, reason: str, message: str) -> None:
        now = time.strftime(httpclient.STAMP, time.gmtime())
        self.api.json("POST", "/api/v1/namespaces/kube-system/events", {
            "metadata": {"name": f"{self.name}.{time.time_ns():x}"}, "type": severity, "reason": reason,
            "message": message, "source": {"component": "deploy", "host": self.node_name},
            "count": 1, "firstTimestamp": now, "lastTimestamp": now,
            "involvedObject": {"apiVersion": addon["apiVersion"], "kind": "Addon"}
            | {key: addon["metadata"][key] for key in ("namespace", "name", "uid")}})
