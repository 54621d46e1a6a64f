"""system-upgrade-controller: Plans become Jobs, and completed Jobs become node labels.

The controller's container only sleeps. The supervisor of its node does the work while that process exists, with the
container's environment and the permissions of the pod's service account. File names are those of the upstream repository.
"""

import copy
import datetime
import glob
import os
import signal
import urllib.parse

from standin import addoncrds, log, planjob, planrules, reconciler
from standin.httpclient import HTTPError
from standin.planrules import GROUP, PlanError, set_condition
from standin.reconciler import condition, is_true, request_unless_absent

PROGRAM = "system-upgrade-controller"
RESYNC = 60.0  # for windows and channels


def start(connect, node_name):
    """Run a controller for each running container of the controller's image on this node."""
    api, loops = connect(), {}
    path = "/api/v1/pods?" + urllib.parse.urlencode(
        {"fieldSelector": f"spec.nodeName={node_name}", "labelSelector": f"{GROUP}/controller,!{GROUP}/plan"})

    def sync():
        pods = {pod["metadata"]["name"]: pod for pod in api.json("GET", path)["items"]
                if pod["status"].get("phase") == "Running"}
        running = {pid: environment for pid, environment in (containers() if pods else [])
                   if environment["HOSTNAME"] in pods}
        for pid in loops.keys() - running.keys():
            loops.pop(pid).stop()
        for pid in running.keys() - loops.keys():
            try:
                loops[pid] = run(connect, pods[running[pid]["HOSTNAME"]], pid, planjob.Config(running[pid]))
            except (HTTPError, PlanError) as problem:  # main.go exits
                log.error(f"{PROGRAM}: Error starting: {reconciler.describe(problem)}")
                os.kill(pid, signal.SIGUSR1)

    reconciler.Loop(PROGRAM, connect, [path], sync)


def containers():
    """Yield the process ID and environment of each container of the controller's image."""
    for directory in glob.glob("/proc/[0-9]*"):
        try:
            with open(f"{directory}/cmdline", "rb") as file:
                if file.read().split(b"\0")[:2] != [b"/bin/sh", f"/bin/{PROGRAM}".encode()]:
                    continue
            with open(f"{directory}/environ", encoding="utf-8") as file:
                environment = dict(entry.split("=", 1) for entry in file.read().split("\0") if entry)
        except (FileNotFoundError, ProcessLookupError):
            continue
        if environment:  # empty once the process is exiting
            yield int(os.path.basename(directory)), environment


def run(connect, pod, pid, config):
    """Start as pkg/upgrade/controller.go does, and return the controller's loop."""
    if not config.name or not config.namespace:
        raise PlanError("SYSTEM_UPGRADE_CONTROLLER_NAME and SYSTEM_UPGRADE_CONTROLLER_NAMESPACE are required")
    account = f"system:serviceaccount:{pod['metadata']['namespace']}:{pod['spec']['serviceAccountName']}"
    headers = {"Impersonate-User": account, "User-Agent": PROGRAM}
    controller = PlanController(connect(headers), config)
    controller.api.get("/api/v1/namespaces/kube-system")
    addoncrds.install(controller.api, addoncrds.plans(config.version))
    log.info(f"{PROGRAM} runs as {config.namespace}/{config.name}")
    return reconciler.Loop(PROGRAM, lambda: connect(headers), [controller.plans, controller.jobs, "/api/v1/nodes"],
                           lambda: controller.sync() if os.path.exists(f"/proc/{pid}") else None)


class PlanController:
    """The handlers of one controller process."""

    def __init__(self, api, config):
        self.api, self.config = api, config
        self.plans = f"/apis/{GROUP}/v1/namespaces/{config.namespace}/plans"
        self.jobs = f"/apis/batch/v1/namespaces/{config.namespace}/jobs"
        self.reports_progress = config.version >= (0, 15)  # in the reason and message of the condition Complete
        self.has_started = False
        self.handled = {}  # UID -> the resource version that was last handled

    def sync(self):
        """Handle all Plans, then all Jobs."""
        if not self.has_started:
            self._await_permissions()
        plans = self.api.json("GET", self.plans)["items"]
        for plan in plans:
            planrules.check_decodable(plan, self.config.version)
        is_done = reconciler.sync_each(plans, self._sync_plan)
        jobs = self.api.json("GET", f"{self.jobs}?labelSelector={GROUP}/controller%3D{self.config.name}")["items"]
        is_done &= reconciler.sync_each(jobs, self._sync_job)
        return RESYNC if is_done else reconciler.RETRY

    def _await_permissions(self):
        """No handler runs before the lease is acquired and every informer has listed its objects (controller.go)."""
        if self.config.elects_leader:
            leases = f"/apis/coordination.k8s.io/v1/namespaces/{self.config.namespace}/leases"
            lease = request_unless_absent(self.api, "GET", f"{leases}/{self.config.name}") \
                or self.api.json("POST", leases, {"metadata": {"name": self.config.name}})
            self.api.json("PUT", f"{leases}/{self.config.name}", lease)
        for path in (f"/api/v1/namespaces/{self.config.namespace}/secrets", "/api/v1/nodes", self.jobs):
            self.api.get(path + "?limit=1")
        self.has_started = True

    # --- Plans: pkg/upgrade/handle_upgrade.go -------------------------------------------------

    def _sync_plan(self, plan):
        plan = self._write_status(plan, self.resolve(plan))
        meta, changed = plan["metadata"], copy.deepcopy(plan)
        jobs = self._generate(changed)
        # From v0.15 the Jobs are applied once per resource version, so a deleted Job is not created again.
        if self.config.version < (0, 15) or self.handled.get(meta["uid"]) != meta["resourceVersion"]:
            for job in jobs:
                self._apply(job)
            self.handled[meta["uid"]] = meta["resourceVersion"]
        self._write_status(plan, changed["status"])

    def _write_status(self, plan, status):
        if status == plan.get("status"):
            return plan
        return self.api.json("PUT", f"{self.plans}/{plan['metadata']['name']}/status", {**plan, "status": status})

    def resolve(self, plan):
        """Return the status with the current validation result, version and hash."""
        spec, status = plan["spec"], copy.deepcopy(plan.get("status", {}))
        if self.reports_progress and not condition(status, "Complete"):
            set_condition(status, "Complete", "Unknown")
        try:
            planrules.validate(plan)
        except PlanError as problem:
            set_condition(status, "Validated", "False", "Error", str(problem))
            return status
        set_condition(status, "Validated", "True", "PlanIsValid")
        if not spec.get("version") and not spec.get("channel"):
            set_condition(status, "LatestResolved", "False", "Error", "cannot resolve plan: missing channel and version")
            return status
        is_resolved, resolved = is_true(status, "LatestResolved"), condition(status, "LatestResolved")
        if not spec.get("version") and is_resolved \
                and planrules.age(resolved["lastUpdateTime"]) < self.config.polling_interval:
            return status  # even if the last result came from another channel or from a version
        latest = planrules.tag(spec.get("version") or query_channel(spec["channel"]))
        if self.reports_progress and (not is_resolved or status.get("latestVersion") != latest):
            set_condition(status, "Complete", "False", "Resolved")
        set_condition(status, "LatestResolved", "True", "Version" if spec.get("version") else "Channel")
        if self.config.version < (0, 15) and not spec.get("version"):
            condition(status, "LatestResolved")["lastUpdateTime"] = planrules.now()
        return {**status, "latestVersion": latest, "latestHash": planrules.digest(plan, latest)}

    def _generate(self, plan):
        """Select nodes, list them in the Plan's status, and return their Jobs."""
        spec, status = plan["spec"], plan["status"]
        if not is_true(status, "Validated") or not is_true(status, "LatestResolved"):
            if self.reports_progress:
                set_condition(status, "Complete", "False", "NotReady", "plan is not valid and resolved")
            return []
        selector = planrules.node_selector(plan)
        nodes = planrules.select(plan, self.api.json(
            "GET", "/api/v1/nodes?labelSelector=" + urllib.parse.quote(selector))["items"]) if selector else []
        if not nodes:  # also when the selector matches no node
            status.pop("applying", None)
            set_condition(status, "Complete", "True", "Complete" if self.reports_progress else "")
            return []
        if "window" in spec and not status.get("applying") \
                and not planrules.in_window(spec["window"], datetime.datetime.now(datetime.UTC)):
            set_condition(status, "Complete", "False", "Waiting", "current time is not within configured window")
            return []
        jobs = [planjob.job_for(plan, node, self.config) for node in nodes]
        names = [planrules.hostname(node) for node in nodes]
        if status.get("applying") != names:
            status["applying"] = names
            set_condition(status, "Complete", "False", "SyncJob" if self.reports_progress else "")
        return jobs

    def _apply(self, job):
        """Create or patch a Job; replace it if its pod template changed (wrangler's pkg/apply/reconcilers.go)."""
        path = f"{self.jobs}/{job['metadata']['name']}"
        old = request_unless_absent(self.api, "GET", path)
        if old and old["metadata"]["annotations"][planjob.APPLIED] != job["metadata"]["annotations"][planjob.APPLIED]:
            old = reconciler.delete(self.api, path)
        if old is None:
            self.api.json("POST", self.jobs, job)
        elif changes := {key: value for key, value in job["spec"].items()
                         if key != "template" and old["spec"].get(key) != value}:
            self.api.json("PATCH", path, {"spec": changes}, reconciler.MERGE)

    # --- Jobs: pkg/upgrade/handle_batch.go ----------------------------------------------------

    def _sync_job(self, job):
        meta, labels = job["metadata"], job["metadata"]["labels"]
        if self.handled.get(meta["uid"]) == meta["resourceVersion"]:
            return
        node_name = labels[f"{GROUP}/node"]
        plan = request_unless_absent(self.api, "GET", f"{self.plans}/{labels[f'{GROUP}/plan']}")
        node = request_unless_absent(self.api, "GET", f"/api/v1/nodes/{node_name}")
        status = copy.deepcopy((plan or {}).get("status", {}))
        is_current = node and labels[f"{GROUP}/version"] == status.get("latestVersion")
        if is_current and is_true(job["status"], "Failed"):
            if self.reports_progress:
                failure = condition(job["status"], "Failed")
                set_condition(status, "Complete", "False", "JobFailed", f"Job {meta['namespace']}/{meta['name']} "
                              f"failed on Node {node_name}: {failure['reason']}: {failure['message']}")
                self._write_status(plan, status)
        elif is_current and is_true(job["status"], "Complete"):
            label = planrules.plan_label(plan["metadata"]["name"])
            node["metadata"]["labels"][label] = labels[label]
            if plan["spec"].get("cordon") or "drain" in plan["spec"]:
                node["spec"].pop("unschedulable", None)  # no matter who cordoned it
            self.api.json("PUT", f"/api/v1/nodes/{node_name}", node)
        elif not is_current or node_name not in status.get("applying", []):  # `applying` holds hostname labels
            reconciler.delete(self.api, f"{self.jobs}/{meta['name']}")
        self.handled[meta["uid"]] = meta["resourceVersion"]


def query_channel(url):
    """The last path element of a 302's target, or of the URL itself for any other 2xx or 3xx (plan.go)."""
    import http.client
    parts = urllib.parse.urlsplit(url)
    if parts.scheme not in ("http", "https"):
        raise PlanError(f'Get "{url}": unsupported protocol scheme "{parts.scheme}"')
    connect = http.client.HTTPSConnection if parts.scheme == "https" else http.client.HTTPConnection
    connection = connect(parts.hostname, parts.port, timeout=10.0)
    try:
        connection.request("GET", urllib.parse.urlunsplit(("", "", parts.path or "/", parts.query, "")))
        answer = connection.getresponse()
    finally:
        connection.close()
    if not 200 <= answer.status < 400:
        raise PlanError(f"unexpected response: HTTP/1.1 {answer.status} {answer.reason}")
    target = urllib.parse.urlsplit(answer.headers["Location"]).path if answer.status == 302 else url
    return target.rstrip("/").rpartition("/")[2]
