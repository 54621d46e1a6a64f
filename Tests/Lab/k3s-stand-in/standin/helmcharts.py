"""helm-controller: a HelmChart becomes a Job that runs helm (k3s-io/helm-controller, pkg/controllers/chart/chart.go)."""

import base64
import hashlib
import json
import re
import time

from standin import addoncrds, log, reconciler, timing, version
from standin.httpclient import HTTPError, WireError

NAME = "helm-controller"
API = "/apis/helm.cattle.io/v1"
LABEL, HASH = "helmcharts.helm.cattle.io/chart", "helmcharts.helm.cattle.io/configHash"
UNMANAGED, MANAGED_BY = "helmcharts.helm.cattle.io/unmanaged", "helmcharts.cattle.io/managed-by"
FINALIZER = "wrangler.cattle.io/on-helm-chart-remove"
APPLIED = "objectset.rio.cattle.io/applied"  # wrangler stores the whole object here; the lab stores a digest
JOBS = "/apis/batch/v1/jobs?labelSelector=" + LABEL
LEADER_POLL = 10.0
# k3s's go.mod has v0.15.9 in April 2024 and v0.16.17 in December 2025.
VERSION, IMAGE = ((0, 15, 9), "rancher/klipper-helm:v0.8.3-build20240228") if version.VERSION < "v1.31" \
    else ((0, 16, 17), "rancher/klipper-helm:v0.9.10-build20251111")
BOOTSTRAP_TOLERATIONS = [
    {"key": "node.kubernetes.io/not-ready", "effect": "NoSchedule"},
    {"key": "node.cloudprovider.kubernetes.io/uninitialized", "value": "true", "effect": "NoSchedule"},
    {"key": "CriticalAddonsOnly", "operator": "Exists"},
    {"key": "node-role.kubernetes.io/etcd", "operator": "Exists", "effect": "NoExecute"},
    {"key": "node-role.kubernetes.io/control-plane", "operator": "Exists", "effect": "NoSchedule"}]


def start(connect, settings, node_name, is_leader):
    """Create the CRDs, and handle charts while this server is the leader."""
    api = connect({"User-Agent": f"{NAME}@{node_name}"})  # the field manager; k3s pkg/util/client.go
    for crd in addoncrds.helm_charts(VERSION):
        while not install_crd(api, crd):
            time.sleep(timing.RETRY)
    registry = settings["system-default-registry"]  # k3s pkg/server/server.go
    image = settings["helm-job-image"] or (f"{registry}/{IMAGE}" if registry else IMAGE)
    controller = ChartController(api, image, settings["https-listen-port"], is_leader)
    reconciler.Loop(NAME, connect, [f"{API}/helmcharts", f"{API}/helmchartconfigs", JOBS], controller.sync)


def install_crd(api, crd):
    """Return False if the API did not answer: our client's short timeout must not end k3s."""
    try:
        addoncrds.install(api, crd)
    except HTTPError as problem:
        if problem.status != 409:  # another server is starting, and wrote it first
            raise
    except WireError as problem:
        log.info(f"Creating CRD {crd['metadata']['name']}: {problem}")
        return False
    return True


class ChartController:
    """Creates, replaces and deletes the Jobs of charts."""

    def __init__(self, api, image, port, is_leader):
        self.api, self.image, self.port, self.is_leader = api, image, port, is_leader

    def sync(self):
        """Handle all charts."""
        charts = self.api.json("GET", f"{API}/helmcharts")["items"]
        if not charts:
            return None
        if not self.is_leader():
            return LEADER_POLL
        for chart in charts:
            chart["spec"] = round_trip(chart.get("spec", {}))  # one chart that cannot be decoded stops the informer
        configs = {key(one): one.get("spec", {}) for one in self.api.json("GET", f"{API}/helmchartconfigs")["items"]}
        jobs = {key(one): one for one in self.api.json("GET", JOBS)["items"]}
        is_done = reconciler.sync_each(charts, lambda chart: self._sync(chart, configs.get(key(chart), {}), jobs))
        return None if is_done else reconciler.RETRY

    def _sync(self, chart, config, jobs):
        meta, spec = chart["metadata"], chart["spec"]
        path = f"{API}/namespaces/{meta['namespace']}/helmcharts/{meta['name']}"
        annotations, finalizers = meta.setdefault("annotations", {}), meta.setdefault("finalizers", [])
        is_deleted = "deletionTimestamp" in meta
        is_managed = (spec.get("chart") or spec.get("chartContent")) and UNMANAGED not in annotations \
            and annotations.get(MANAGED_BY, NAME) == NAME
        is_supported = VERSION < (0, 16, 3) or spec.get("helmVersion", "v3") == "v3"
        if is_managed and not is_deleted and (MANAGED_BY not in annotations or FINALIZER not in finalizers):
            annotations[MANAGED_BY], meta["finalizers"] = NAME, sorted({*finalizers, FINALIZER})
            self.api.json("PUT", path, chart)
            return

        related = related_objects(chart, config)
        job = job_for(chart, config, related, self.image, self.port)
        installer = meta["namespace"], f"helm-install-{meta['name']}"
        if installer in jobs and (is_deleted or not is_managed or not is_supported):
            # The generating handler applies an empty set. The release stays, and so does the finalizer.
            self._delete([*related, jobs[installer] | {"apiVersion": "batch/v1", "kind": "Job"}])
        if not is_managed or (is_deleted and FINALIZER not in finalizers):
            return
        old = jobs.get(key(job))
        if is_deleted and (not is_supported or (old and old["status"].get("succeeded"))):
            self._delete([*related, job])
            finalizers.remove(FINALIZER)
            self.api.json("PUT", path, chart)
            return
        if is_supported:
            self._apply(job, old, related)
        if VERSION >= (0, 16, 3) and chart.get("status") != (status := status_for(job, is_supported)):
            self.api.json("PUT", f"{path}/status", {**chart, "status": status})

    def _apply(self, job, old, related):
        """A Job is never patched: it is deleted with its pods, and created again in a later pass (jobPatcher)."""
        if old is None:
            for item in [*related, job]:
                self.api.json("PATCH", f"{path_of(item)}?fieldManager={NAME}&force=true", item,
                              {"Content-Type": "application/apply-patch+yaml"})
        elif "deletionTimestamp" not in old["metadata"] \
                and old["metadata"].get("annotations", {}).get(APPLIED) != job["metadata"]["annotations"][APPLIED]:
            reconciler.delete(self.api, path_of(job), "Foreground")

    def _delete(self, items):
        for item in items:
            reconciler.delete(self.api, path_of(item))


def key(item):
    return item["metadata"]["namespace"], item["metadata"]["name"]


def path_of(item):
    meta, group = item["metadata"], item["apiVersion"]
    namespace = f"/namespaces/{meta['namespace']}" if "namespace" in meta else ""
    return f"/{'api' if group == 'v1' else 'apis'}/{group}{namespace}/{item['kind'].lower()}s/{meta['name']}"


def round_trip(spec):
    """A spec as the controller's updates write it back: without empty values, and with Go's form of the timeout."""
    spec = {field: value for field, value in spec.items() if value or field == "backOffLimit"}
    if "timeout" in spec:
        spec["timeout"] = reconciler.format_duration(reconciler.parse_duration(spec["timeout"]))
    return spec


def status_for(job, is_supported):
    """The status that versions with a status subresource write."""
    if not is_supported:
        return {"conditions": [{"type": "JobCreated", "status": "False"}, {
            "type": "Failed", "status": "True", "reason": "Unsupported version",
            "message": "Only Helm v3 charts are supported"}]}
    return {"jobName": job["metadata"]["name"], "conditions": [
        {"type": "JobCreated", "status": "True", "reason": "Job created"}, {"type": "Failed", "status": "False"}]}


def owned(chart, api_version, kind, prefix, **fields):
    """An object in the chart's namespace that the chart owns."""
    meta = chart["metadata"]
    owner = {"apiVersion": "helm.cattle.io/v1", "kind": "HelmChart", "name": meta["name"], "uid": meta["uid"]}
    return {"apiVersion": api_version, "kind": kind, **fields, "metadata": {
        "name": f"{prefix}-{meta['name']}", "namespace": meta["namespace"], "ownerReferences": [owner]}}


def related_objects(chart, config):
    """The values, the chart's content, and the Job's service account with its binding."""
    (namespace, name), spec, rbac = key(chart), chart["spec"], "rbac.authorization.k8s.io"
    sources = {"values-01_HelmChart.yaml": spec, "values-10_HelmChartConfig.yaml": config}
    values = {file: base64.b64encode(source["valuesContent"].encode()).decode()
              for file, source in sources.items() if source.get("valuesContent")}
    content = {f"{name}.tgz.base64": spec["chartContent"]} if "chartContent" in spec else {}
    return [owned(chart, "v1", "Secret", "chart-values", data=values),
            owned(chart, "v1", "ConfigMap", "chart-content", data=content),
            owned(chart, "v1", "ServiceAccount", "helm"),
            {"apiVersion": f"{rbac}/v1", "kind": "ClusterRoleBinding", "metadata": {"name": f"helm-{namespace}-{name}"},
             "roleRef": {"apiGroup": rbac, "kind": "ClusterRole", "name": "cluster-admin"},
             "subjects": [{"kind": "ServiceAccount", "name": f"helm-{name}", "namespace": namespace}]}]


def job_for(chart, config, related, image, port):
    """The Job that installs a chart, or uninstalls one that is being deleted."""
    (namespace, name), spec, (values, content, *_) = key(chart), chart["spec"], related
    arguments = ["delete"] if "deletionTimestamp" in chart["metadata"] else install_arguments(spec)
    environment = {
        "NAME": name, "REPO": spec.get("repo", ""), "CHART": (f"{name}/" if "repo" in spec else "") + spec.get("chart", ""),
        "TARGET_NAMESPACE": spec.get("targetNamespace", namespace), "HELM_VERSION": spec.get("helmVersion", ""),
        "TIMEOUT": spec.get("timeout", ""),
        "FAILURE_POLICY": config.get("failurePolicy") or spec.get("failurePolicy", "reinstall")}
    pod = {"restartPolicy": "OnFailure", "serviceAccountName": f"helm-{name}", "nodeSelector": {"kubernetes.io/os": "linux"},
           "securityContext": {"runAsNonRoot": True, "seccompProfile": {"type": "RuntimeDefault"}},
           "volumes": [{"name": "tmp", "emptyDir": {"medium": "Memory"}},
                       {"name": "config", "secret": {"secretName": values["metadata"]["name"]}},
                       {"name": "chart", "configMap": {"name": content["metadata"]["name"]}}]}
    if spec.get("bootstrap"):
        pod.update(hostNetwork=True, tolerations=BOOTSTRAP_TOLERATIONS)
        pod["nodeSelector"]["node-role.kubernetes.io/control-plane"] = "true"
        environment.update(KUBERNETES_SERVICE_HOST="127.0.0.1", KUBERNETES_SERVICE_PORT=str(port))
    pod["containers"] = [{
        "name": "helm", "image": spec.get("jobImage", image), "imagePullPolicy": "IfNotPresent", "args": arguments,
        "env": [{"name": variable, "value": value} for variable, value in environment.items()],
        "securityContext": {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]},
                            "readOnlyRootFilesystem": True},
        "volumeMounts": [{"name": volume["name"], "mountPath": "/" + volume["name"]} for volume in pod["volumes"]]}]
    meta = {"labels": {LABEL: name}, "annotations": {HASH: "SHA256=" + digest([content["data"], values["data"]])}}
    job = owned(chart, "batch/v1", "Job", f"helm-{arguments[0]}",
                spec={"backoffLimit": spec.get("backOffLimit", 1000), "template": {"metadata": meta, "spec": pod}})
    job["metadata"].update(labels={LABEL: name}, annotations={APPLIED: digest(job["spec"])})
    return job


def install_arguments(spec):
    """helm's arguments. Only integers, Booleans and null keep their type in `set`."""
    arguments = ["install"]
    for flag, field in (("--namespace", "targetNamespace"), ("--version", "version")):
        arguments += [flag, spec[field]] if field in spec else []
    arguments += ["--create-namespace"] if spec.get("createNamespace") else []
    for name, value in sorted(spec.get("set", {}).items()):
        if isinstance(value, int) or value.lower() in ("true", "false", "null"):
            arguments += ["--set", f"{name}={value}"]
        else:
            arguments += ["--set-string", f"{name}=" + re.sub(r"(?<!\\)((?:\\\\)*),", r"\1\\,", value)]
    return arguments


def digest(value):
    return hashlib.sha256(json.dumps(value, sort_keys=True).encode()).hexdigest().upper()
