"""The CRDs of both controllers.

They list only the fields that the lab implements, so the API rejects a manifest that relies on any other.
"""

import time

from standin.reconciler import is_true, request_unless_absent

PATH = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
TEXT, FLAG, NUMBER = {"type": "string"}, {"type": "boolean"}, {"type": "integer"}
NUMBER_OR_TEXT = {"x-kubernetes-int-or-string": True}
ANY = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
WEEK = ("sunday", "monday", "tuesday", "wednesday", "thursday", "friday", "saturday")
DAYS = {name: index for index, day in enumerate(WEEK) for name in (str(index), day[:2], day[:3], day)}


def record(*required, **fields):
    return {"type": "object", "properties": fields, **({"required": list(required)} if required else {})}


def array(items, **limits):
    return {"type": "array", "items": items, **limits}


def mapping(values):
    return {"type": "object", "additionalProperties": values}


def definition(group, kind, spec, has_status):
    plural = kind.lower() + "s"
    return {
        "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
        "metadata": {"name": f"{plural}.{group}"},
        "spec": {"group": group, "scope": "Namespaced", "names": {"kind": kind, "plural": plural}, "versions": [{
            "name": "v1", "served": True, "storage": True, **({"subresources": {"status": {}}} if has_status else {}),
            "schema": {"openAPIV3Schema": record(spec=spec, status=ANY)}}]}}


def plans(version):
    """The CRD of a system-upgrade-controller version (pkg/apis/upgrade.cattle.io/v1/types.go)."""
    selector = record(matchLabels=mapping(TEXT),
                      matchExpressions=array(record("key", "operator", key=TEXT, operator=TEXT, values=array(TEXT))))
    container = record("image", image=TEXT, command=array(TEXT), args=array(TEXT))
    spec = record(
        "upgrade", concurrency=NUMBER, jobActiveDeadlineSecs=NUMBER, nodeSelector=selector, serviceAccountName=TEXT,
        channel=TEXT, version=TEXT, exclusive=FLAG, prepare=container, upgrade=container, cordon=FLAG,
        tolerations=array(record(key=TEXT, operator=TEXT, value=TEXT, effect=TEXT, tolerationSeconds=NUMBER)),
        drain=record(timeout=NUMBER_OR_TEXT if version >= (0, 16, 3) else NUMBER, gracePeriod=NUMBER,
                     deleteLocalData=FLAG, deleteEmptydirData=FLAG, ignoreDaemonSets=FLAG, force=FLAG,
                     disableEviction=FLAG, skipWaitForDeleteTimeout=NUMBER, podSelector=selector))
    if version >= (0, 15):
        days = array({**TEXT, "enum": list(DAYS)}, minItems=1) if version >= (0, 15, 3) else array(TEXT)
        spec["properties"]["window"] = record(days=days, startTime=TEXT, endTime=TEXT, timeZone=TEXT)
    return definition("upgrade.cattle.io", "Plan", spec, has_status=True)


def helm_charts(version):
    """The CRDs of a helm-controller version (pkg/apis/helm.cattle.io/v1/types.go)."""
    policy = {**TEXT, "enum": ["abort", "reinstall"], "default": "reinstall"} if version >= (0, 16, 12) else TEXT
    chart = record(
        targetNamespace=TEXT, createNamespace=FLAG, chart=TEXT, version=TEXT, repo=TEXT, set=mapping(NUMBER_OR_TEXT),
        valuesContent=TEXT, helmVersion=TEXT, bootstrap=FLAG, chartContent=TEXT, jobImage=TEXT, backOffLimit=NUMBER,
        timeout=TEXT, failurePolicy=policy)
    return [definition("helm.cattle.io", "HelmChart", chart, has_status=version >= (0, 16, 3)),
            definition("helm.cattle.io", "HelmChartConfig", record(valuesContent=TEXT, failurePolicy=policy), False)]


def install(api, crd):
    """Create a CRD or overwrite its spec with an update, as wrangler's pkg/crd does, and wait until it is served."""
    path = f"{PATH}/{crd['metadata']['name']}"
    old = request_unless_absent(api, "GET", path)
    live = api.json("PUT", path, {**old, "spec": crd["spec"]}) if old else api.json("POST", PATH, crd)
    while not is_true(live["status"], "Established"):
        time.sleep(0.1)
        live = api.json("GET", path)
