"""The Job that applies a Plan to one node (system-upgrade-controller, pkg/upgrade/job/job.go)."""

import hashlib
import json
import re

from standin import planrules, reconciler
from standin.planrules import GROUP, HOSTNAME

APPLIED = "objectset.rio.cattle.io/applied"  # wrangler stores the whole object here; the lab stores a digest


class Config:
    """The controller's version and settings, from the environment of its container."""

    def __init__(self, environment):
        def setting(key, default, parse=str):
            try:
                return parse(environment.get("SYSTEM_UPGRADE_" + key) or default)
            except ValueError:
                return parse(default)

        self.version = tuple(map(int, re.findall(r"\d+", environment["IMAGE_TAG"])))
        self.name, self.namespace = setting("CONTROLLER_NAME", ""), setting("CONTROLLER_NAMESPACE", "")
        self.elects_leader = self.version >= (0, 15) and setting("CONTROLLER_LEADER_ELECT", "") == "true"
        self.deadline = setting("JOB_ACTIVE_DEADLINE_SECONDS", 600, int)
        self.backoff = setting("JOB_BACKOFF_LIMIT", 2, int)
        self.ttl = setting("JOB_TTL_SECONDS_AFTER_FINISH", 900, int)
        self.kubectl = setting("JOB_KUBECTL_IMAGE", f"rancher/kubectl:v1.{'30.3' if self.version >= (0, 14) else '25.4'}")
        self.pull_policy = setting("JOB_IMAGE_PULL_POLICY", "IfNotPresent")
        self.is_privileged = setting("JOB_PRIVILEGED", "true") == "true"
        interval = setting("PLAN_POLLING_INTERVAL", "15m", reconciler.parse_duration)
        self.polling_interval = interval if interval > 60 else 900  # pkg/upgrade/plan/plan.go


def safe_name(*parts):
    """Join names; a result that is too long for a label is cut and ends in a digest (wrangler's pkg/name)."""
    full = "-".join(parts)
    if len(full) < 64:
        return full
    digest = hashlib.sha256(full.encode()).hexdigest()
    return f"{full[:57]}-{digest[:5]}" if full[56].isalnum() else f"{full[:56]}-{digest[:6]}"


def job_for(plan, node, config):
    """The Job, which is paused until the Plan's status lists the node."""
    meta, spec, status = plan["metadata"], plan["spec"], plan["status"]
    name, latest = node["metadata"]["name"], status["latestHash"]
    inherited = {field: {key: value for key, value in meta.get(field, {}).items()
                         if "cattle.io/" not in key and "kubectl.kubernetes.io/" not in key}
                 for field in ("labels", "annotations")}
    labels = {f"{GROUP}/controller": config.name, f"{GROUP}/exclusive": json.dumps(spec.get("exclusive", False)),
              f"{GROUP}/node": name, f"{GROUP}/plan": meta["name"], f"{GROUP}/version": status["latestVersion"],
              planrules.plan_label(meta["name"]): latest, **inherited["labels"]}
    template = {"metadata": {**inherited, "labels": labels}, "spec": pod_spec(plan, node, config)}
    applied = hashlib.sha256(json.dumps(template, sort_keys=True).encode()).hexdigest()
    return {
        "apiVersion": "batch/v1", "kind": "Job",
        "metadata": {"name": safe_name("apply", meta["name"], "on", name.partition(".")[0], "with", latest),
                     "labels": labels, "annotations": {**inherited["annotations"], APPLIED: applied}},
        "spec": {"backoffLimit": config.backoff, "ttlSecondsAfterFinished": config.ttl, "completions": 1,
                 "parallelism": int(planrules.hostname(node) in status.get("applying", [])),
                 "activeDeadlineSeconds": deadline(spec, config), "template": template}}


def deadline(spec, config):
    """activeDeadlineSeconds. From v0.15.3, 0 means no deadline instead of the default."""
    seconds = spec.get("jobActiveDeadlineSecs", -1)
    if seconds == 0 and config.version >= (0, 15, 3):
        return None
    return seconds if seconds > 0 else config.deadline


def pod_spec(plan, node, config):
    """The pod: prepare, then drain or cordon, then upgrade."""
    spec = plan["spec"]
    first = [container("prepare", spec["prepare"], plan, config)] if "prepare" in spec else []
    if arguments := kubectl_arguments(spec, node["metadata"]["name"]):
        first.append(container(arguments[0], {"image": config.kubectl, "args": arguments}, plan, config))
    security = {"privileged": config.is_privileged, "capabilities": {"add": ["CAP_SYS_BOOT"]}}
    key, value = ("exclusive", "true") if spec.get("exclusive") else ("plan", plan["metadata"]["name"])
    required = "requiredDuringSchedulingIgnoredDuringExecution"
    return {
        "hostIPC": True, "hostPID": True, "hostNetwork": True, "dnsPolicy": "ClusterFirstWithHostNet",
        "restartPolicy": "Never", "serviceAccountName": spec.get("serviceAccountName", ""),
        "affinity": {
            "nodeAffinity": {required: {"nodeSelectorTerms": [one_of(HOSTNAME, planrules.hostname(node))]}},
            "podAntiAffinity": {required: [{"labelSelector": one_of(f"{GROUP}/{key}", value), "topologyKey": HOSTNAME}]}},
        "tolerations": [{"key": "node.kubernetes.io/unschedulable", "operator": "Exists", "effect": "NoSchedule"},
                        *spec.get("tolerations", [])],
        "volumes": [{"name": "host-root", "hostPath": {"path": "/", "type": "Directory"}}],
        "initContainers": first,
        "containers": [{**container("upgrade", spec["upgrade"], plan, config), "securityContext": security}]}


def one_of(key, value):
    return {"matchExpressions": [{"key": key, "operator": "In", "values": [value]}]}


def container(name, given, plan, config):
    """A container; an image without a tag gets the Plan's version (pkg/upgrade/container/container.go)."""
    image, latest = given["image"], plan["status"]["latestVersion"]
    return {**given, "name": name, "image": image if ":" in image.rpartition("/")[2] else f"{image}:{latest}",
            "imagePullPolicy": config.pull_policy, "volumeMounts": [{"name": "host-root", "mountPath": "/host"}],
            "env": [{"name": "SYSTEM_UPGRADE_PLAN_LATEST_VERSION", "value": latest}]}


def kubectl_arguments(spec, node):
    """The arguments that drain or cordon a node, if the Plan asks for either."""
    drain = spec.get("drain")
    if drain is None:
        return ["cordon", node] if spec.get("cordon") else []
    selector = [f"!{GROUP}/controller", *planrules.requirements(drain.get("podSelector", {}))]
    arguments = ["drain", node, "--pod-selector", ",".join(selector)]
    if drain.get("ignoreDaemonSets", True):
        arguments.append("--ignore-daemonsets")
    if drain.get("deleteLocalData", True) and drain.get("deleteEmptydirData", True):
        arguments.append("--delete-emptydir-data")
    if drain.get("force"):
        arguments.append("--force")
    if (timeout := drain.get("timeout")) is not None:  # an integer counts nanoseconds
        arguments += ["--timeout", timeout if isinstance(timeout, str) else reconciler.format_duration(timeout / 1e9)]
    if "gracePeriod" in drain:
        arguments += ["--grace-period", str(drain["gracePeriod"])]
    if drain.get("disableEviction"):
        arguments.append("--disable-eviction=true")
    if drain.get("skipWaitForDeleteTimeout", 0) > 0:
        arguments += ["--skip-wait-for-delete-timeout", str(drain["skipWaitForDeleteTimeout"])]
    return arguments
