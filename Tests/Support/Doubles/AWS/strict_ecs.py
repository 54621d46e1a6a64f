"""Delays and refusals of ECS and its load balancers. Each function replaces moto's response to the operation of its name."""


def _with_tasks(service: dict, running: int) -> dict:
    """Return a service with a number of running tasks."""
    desired = service["desiredCount"]
    counts = {
        "desiredCount": desired,
        "runningCount": running,
        "pendingCount": max(desired - running, 0),
    }
    rollout = {"rolloutState": "COMPLETED", "taskDefinition": service["taskDefinition"]}
    deployments = [one | counts | rollout for one in service.get("deployments", [])]
    for one in deployments:
        one.pop("rolloutStateReason", None)
    return service | counts | {"deployments": deployments}


def TagResource(call) -> dict:
    """Hide new tags from two descriptions (botocore, RunTask: eventual consistency)."""
    arn = call.request["resourceArn"]
    if ":service/" in arn:
        earlier = call.moto("ListTagsForResource", resourceArn=arn).get("tags", [])
        call.delayed[f"tags {arn}"] = [{"tags": earlier}] * 2
        return call.moto()
    for one in call.moto("DescribeClusters", clusters=[arn], include=["TAGS"])["clusters"]:
        call.delayed[arn] = [{"tags": one.get("tags", [])}] * 2
    return call.moto()


def UntagResource(call) -> dict:
    """Report a removed tag in two more descriptions."""
    return TagResource(call)


def DescribeClusters(call) -> dict:
    """Report the previous tags until the delay of an update has ended."""
    response = call.moto()
    for one in response["clusters"] if "TAGS" in call.request.get("include", []) else []:
        one |= call.next_view(one["clusterArn"])
    return response


def DescribeServices(call) -> dict:
    """Report the previous number of tasks until the delay of an update has ended."""
    response = call.moto()
    for one in response["services"]:
        view = call.next_view(one["serviceArn"])
        if "TAGS" in call.request.get("include", []):
            one |= call.next_view(f"tags {one['serviceArn']}")
        one["desiredCount"] = view.get("desired", one["desiredCount"])
        one |= _with_tasks(one, view.get("running", one["desiredCount"]))
    return response


def UpdateService(call) -> dict:
    """Start or stop tasks only after three more descriptions."""
    names = {
        "cluster": call.request.get("cluster", "default"),
        "services": [call.request["service"]],
    }
    found = call.moto("DescribeServices", **names)["services"]
    # botocore, UpdateService: its errors.
    if not found:
        raise call.error("ServiceNotFoundException", "Service not found.")
    (before,) = found
    if before["status"] != "ACTIVE":
        raise call.error("ServiceNotActiveException", "Service was not ACTIVE.")
    if call.request.get("desiredCount", 0) < 0:
        raise call.error("InvalidParameterException", "desiredCount must not be negative")
    running = call.next_view(before["serviceArn"]).get("running", before["desiredCount"])
    service = call.moto()["service"]
    call.delayed[before["serviceArn"]] = [{"running": running}] * 3
    # botocore, RunTask: the API is eventually consistent.
    if not before["desiredCount"]:
        call.delayed[before["serviceArn"]][0] = {"running": running, "desired": 0}
    for group in (one["targetGroupArn"] for one in service.get("loadBalancers", [])):
        call.targets[group] = service["desiredCount"]
        call.delayed[group] = [{"State": "initial"}] * 2
    return {"service": _with_tasks(service, running)}


def DescribeTargetHealth(call) -> dict:
    """Report the tasks of an updated service as `initial` twice (botocore, TargetHealth.Reason)."""
    group = call.request["TargetGroupArn"]
    health = call.next_view(group) or {"State": "healthy"}
    return {"TargetHealthDescriptions": [{"TargetHealth": health}] * call.targets.get(group, 0)}


def ListServices(call) -> dict:
    """Omit deleted services, which moto lists."""
    response, cluster = call.moto(), call.request.get("cluster", "default")
    response["serviceArns"] = [
        arn
        for arn in response["serviceArns"]
        if call.moto("DescribeServices", cluster=cluster, services=[arn])["services"][0]["status"]
        != "INACTIVE"
    ]
    return response
