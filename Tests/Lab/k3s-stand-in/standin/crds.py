"""The custom resource definitions that k3s creates."""

from standin import components

PATH = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"


def ensure(api, group, kind, plural, scope="Namespaced"):
    """Create a definition without a schema, and wait until the API serves it."""
    name = f"{plural}.{group}"
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    definition = {
        "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": name},
        "spec": {"group": group, "scope": scope, "names": {"kind": kind, "plural": plural},
                 "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}]}}
    components.retry(f"Creating CRD {name}", lambda: api.json(
        "PATCH", f"{PATH}/{name}?fieldManager=k3s", definition, {"Content-Type": "application/apply-patch+yaml"}))
    components.retry(f"Waiting for CRD {name} to become available", lambda: api.get(f"/apis/{group}/v1/{plural}"))
