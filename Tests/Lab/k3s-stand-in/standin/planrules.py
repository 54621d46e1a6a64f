"""The rules of system-upgrade-controller that need no cluster. File names are those of its repository."""

import datetime
import hashlib
import re

from standin import addoncrds
from standin.reconciler import condition

GROUP = "upgrade.cattle.io"
HOSTNAME = "kubernetes.io/hostname"
STAMP = "%Y-%m-%dT%H:%M:%SZ"
OPERATORS = {"In": "{} in ({})", "NotIn": "{} notin ({})", "Exists": "{}", "DoesNotExist": "!{}"}
LABEL_NAME = r"[A-Za-z0-9]([-\w.]{0,61}[A-Za-z0-9])?"
# The layouts of kured's pkg/timewindow/timewindow.go, whose 12-hour forms take lower case only.
CLOCKS = {r"\d\d?:\d\d": "%H:%M", r"\d\d?:\d\d:\d\d": "%H:%M:%S", r"\d\d:\d\d[ap]m": "%I:%M%p",
          r"\d\d?": "%H", r"\d\d?[ap]m": "%I%p"}


class PlanError(Exception):
    """The reason why the controller rejects a Plan."""


def plan_label(name):
    """The node label that holds the hash of the last completed Job of a Plan."""
    return f"plan.{GROUP}/{name}"


def tag(version):
    """A version as an image tag."""
    return version.replace("+", "-")


def digest(plan, latest):
    """status.latestHash (pkg/upgrade/plan/plan.go, DigestStatus)."""
    return hashlib.sha224((latest + plan["spec"].get("serviceAccountName", "")).encode()).hexdigest()


def check_decodable(plan, version):
    """Raise for a Plan that does not fit the Go type, which stops the informer for all Plans (types.go)."""
    timeout = plan["spec"].get("drain", {}).get("timeout", 0)
    is_text = isinstance(timeout, str)
    if not (is_text or timeout < 2 ** 31 if version >= (0, 16, 3) else not is_text):
        raise PlanError(f"failed to list *v1.Plan: json: cannot unmarshal {timeout!r} into spec.drain.timeout")


def validate(plan):
    """Raise for an invalid Plan (pkg/upgrade/plan/plan.go, Validate)."""
    drain = plan["spec"].get("drain", {})
    if "deleteEmptydirData" in drain and "deleteLocalData" in drain:
        raise PlanError("spec.drain cannot specify both deleteEmptydirData and deleteLocalData")
    requirements(drain.get("podSelector", {}))
    if "window" in plan["spec"]:
        try:
            in_window(plan["spec"]["window"], datetime.datetime.now(datetime.UTC))
        except PlanError as problem:
            raise PlanError(f"spec.window is invalid, {problem}") from None


def requirements(selector):
    """The parts of a label selector as text, with the checks of apimachinery's LabelSelectorAsSelector."""
    labels = [{"key": key, "operator": "In", "values": [value]}
              for key, value in sorted(selector.get("matchLabels", {}).items())]
    parts = []
    for one in labels + selector.get("matchExpressions", []):
        key, operator, values = one["key"], one["operator"], sorted(one.get("values", []))
        if operator not in OPERATORS:
            raise PlanError(f'"{operator}" is not a valid label selector operator')
        if bool(values) != operator.endswith("In") or not re.fullmatch(f"([-a-z0-9.]+/)?{LABEL_NAME}", key) \
                or not all(re.fullmatch(f"({LABEL_NAME})?", value) for value in values):
            raise PlanError(f"invalid label selector requirement: {key} {operator} {values}")
        parts.append(OPERATORS[operator].format(key, ",".join(values)))
    return parts


def in_window(window, moment):
    """Whether a window contains a moment (kured's pkg/timewindow). After midnight, the new day must be listed."""
    import zoneinfo
    if unknown := [day for day in window.get("days", []) if day.lower() not in addoncrds.DAYS]:
        raise PlanError(f"invalid weekday: {unknown[0]}")
    zone = window.get("timeZone") or "UTC"
    try:
        local = moment.astimezone(datetime.UTC if zone in ("UTC", "Local") else zoneinfo.ZoneInfo(zone))
    except (zoneinfo.ZoneInfoNotFoundError, ValueError, OSError):
        raise PlanError(f"unknown time zone {zone}") from None
    start, end = (_clock(window.get(key, "")) for key in ("startTime", "endTime"))
    now = local.time().replace(microsecond=0)
    is_listed = local.isoweekday() % 7 in {addoncrds.DAYS[day.lower()] for day in window.get("days", [])}
    return is_listed and (start <= now <= end if start <= end else now >= start or now <= end)


def _clock(text):
    layout = next((layout for pattern, layout in CLOCKS.items() if re.fullmatch(pattern, text)), "%H")
    try:
        return datetime.datetime.strptime(text, layout).replace(tzinfo=datetime.UTC).time()
    except ValueError:
        raise PlanError(f"invalid time format: {text}") from None


def node_selector(plan):
    """The selector of the nodes that still need a Plan, or None: a Plan without nodeSelector selects no node."""
    if "nodeSelector" not in plan["spec"]:
        return None
    pending = f"{plan_label(plan['metadata']['name'])} notin (disabled,{plan['status']['latestHash']})"
    return ",".join([*requirements(plan["spec"]["nodeSelector"]), HOSTNAME, pending])


def hostname(node):
    """The name of a node in status.applying."""
    return node["metadata"]["labels"][HOSTNAME]


def select(plan, candidates):
    """The nodes to work on: those in progress, then others in hash order (plan.go, SelectConcurrentNodes)."""
    status = plan["status"]
    chosen = [node for node in candidates if hostname(node) in status.get("applying", [])]
    rest = sorted((node for node in candidates if node not in chosen), key=lambda node: hashlib.sha256(
        (node["metadata"]["uid"] + plan["metadata"]["uid"] + status["latestHash"]).encode()).hexdigest())
    chosen += rest[:max(0, plan["spec"].get("concurrency", 0) - len(chosen))]
    return sorted(chosen, key=lambda node: node["metadata"]["name"])


def set_condition(status, kind, value, reason="", message=""):
    """Set a condition. Its time changes only with its value or message (wrangler's pkg/condition)."""
    found = condition(status, kind)
    if not found:
        found = {"type": kind}
        status.setdefault("conditions", []).append(found)
    if (found.get("status"), found.get("message", "")) != (value, message):
        found["lastUpdateTime"] = now()
    for key, text in (("status", value), ("reason", reason), ("message", message)):
        found.pop(key, None)
        if text:
            found[key] = text


def now():
    """The current time as the API writes it."""
    return datetime.datetime.now(datetime.UTC).strftime(STAMP)


def age(stamp):
    """The seconds since a time that the API wrote."""
    return (datetime.datetime.fromisoformat(now()) - datetime.datetime.fromisoformat(stamp)).total_seconds()
