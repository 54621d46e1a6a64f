"""Delays and refusals of EKS, and the operations that moto lacks.

Each function replaces moto's response to the operation of its name. If EKS_KUBECONFIG names a kubeconfig with
embedded certificates, every cluster has its endpoint and CA; Tests/Support/Doubles/AWS/aws supplies its client certificate.
"""

import ipaddress
import os
import pathlib
import re

# A fixed table, so that tests do not depend on the date.
VERSIONS = {
    "1.29": "UNSUPPORTED",
    "1.30": "UNSUPPORTED",
    "1.31": "UNSUPPORTED",
    "1.32": "EXTENDED_SUPPORT",
    "1.33": "EXTENDED_SUPPORT",
    "1.34": "STANDARD_SUPPORT",
    "1.35": "STANDARD_SUPPORT",
    "1.36": "STANDARD_SUPPORT",
}
# The add-ons that have a Deployment, and so need a node (botocore, AddonIssue.code).
NEED_NODES = ("aws-ebs-csi-driver", "coredns")
# botocore, VpcConfigRequest.
DEFAULT_ACCESS = {
    "endpointPublicAccess": True,
    "endpointPrivateAccess": False,
    "publicAccessCidrs": ["0.0.0.0/0"],
}


def _endpoint_key(cluster: dict) -> str:
    """Return a key that a new cluster of the same name does not share."""
    return f"{cluster['arn']}@{cluster['createdAt']}"


def UpdateClusterConfig(call) -> dict:
    """Refuse reserved networks, a concurrent update, and one without effect (aws/aws-cdk#14698)."""
    key = _endpoint_key(call.moto("DescribeCluster", name=call.request["name"])["cluster"])
    if call.next_view(key):
        raise call.error("ResourceInUseException", "The cluster has an update in progress")
    current = call.endpoints.get(key, DEFAULT_ACCESS)
    wanted = current | call.request["resourcesVpcConfig"]
    for network in map(ipaddress.ip_network, wanted["publicAccessCidrs"]):
        if network.version != 4 or (network.prefixlen and not network.is_global):
            message = f"The following CIDRs are not allowed in publicAccessCidrs: [{network}]"
            raise call.error("InvalidParameterException", message)
    if wanted == current:
        message = "Cluster is already at the desired configuration"
        raise call.error("InvalidParameterException", message)
    call.endpoints[key] = wanted
    call.delay(key, [{"status": "UPDATING", "resourcesVpcConfig": current}])
    return {"update": {"id": key, "status": "InProgress", "type": "EndpointAccessUpdate"}}


def DescribeUpdate(call) -> dict:
    """Report the progress of an UpdateClusterConfig."""
    key = call.request["updateId"]
    if key not in call.endpoints:
        raise call.error("ResourceNotFoundException", "No update found")
    return {"update": {"id": key, "status": "InProgress" if call.next_view(key) else "Successful"}}


def DescribeCluster(call) -> dict:
    """Report the access to the endpoint, and lead to the cluster of EKS_KUBECONFIG."""
    response = call.moto()
    cluster = response["cluster"]
    cluster["resourcesVpcConfig"] |= call.endpoints.get(_endpoint_key(cluster), DEFAULT_ACCESS)
    cluster |= call.next_view(_endpoint_key(cluster))
    if path := os.environ.get("EKS_KUBECONFIG"):
        fields = dict(re.findall(r'([a-z-]+)"?: +"?([^\s",]+)', pathlib.Path(path).read_text()))
        response["cluster"] |= {
            "endpoint": fields["server"],
            "certificateAuthority": {"data": fields["certificate-authority-data"]},
        }
    return response


def DescribeClusterVersions(call) -> dict:
    """List versions; unsupported ones only on request (botocore, includeAll)."""
    asked = call.request.get("clusterVersions", VERSIONS)
    return {
        "clusterVersions": [
            {
                "clusterVersion": version,
                "clusterType": "eks",
                "versionStatus": status,
                "status": status.lower().replace("_", "-"),
            }
            for version, status in VERSIONS.items()
            if version in asked and (call.request.get("includeAll") or status != "UNSUPPORTED")
        ]
    }


def _nodegroup(call, name: str) -> dict:
    """Return a node group of the cluster that the call names, without delay."""
    names = {"clusterName": call.request["clusterName"], "nodegroupName": name}
    return call.moto("DescribeNodegroup", **names)["nodegroup"]


def ListNodegroups(call) -> dict:
    """Report a missing cluster, on which moto crashes (botocore, ListNodegroups: its errors)."""
    call.moto("DescribeCluster", name=call.request["clusterName"])
    return {"nodegroups": call.moto()["nodegroups"]}


def DescribeNodegroup(call) -> dict:
    """Report an update as in progress."""
    group = call.moto()["nodegroup"]
    return {"nodegroup": group | call.next_view(group["nodegroupArn"])}


def UpdateNodegroupConfig(call) -> dict:
    """Accept one update at a time, with consistent sizes (botocore, NodegroupScalingConfig)."""
    group = _nodegroup(call, call.request["nodegroupName"])
    if call.next_view(group["nodegroupArn"]):
        raise call.error("ResourceInUseException", "The node group has an update in progress")
    sizes = group["scalingConfig"] | call.request.get("scalingConfig", {})
    if not sizes["minSize"] <= sizes["desiredSize"] <= sizes["maxSize"]:
        raise call.error("InvalidParameterException", f"The sizes are inconsistent: {sizes}")
    update = call.moto()["update"]
    call.delay(group["nodegroupArn"], [{"status": "UPDATING"}] * 3)
    return {"update": update | {"status": "InProgress", "params": []}}


def _addon(call) -> tuple[str, dict]:
    """Return the key and the identity of the add-on that the call names."""
    name, cluster_name = call.request["addonName"], call.request["clusterName"]
    cluster = call.moto("DescribeCluster", name=cluster_name)["cluster"]
    arn = f"{cluster['arn'].replace(':cluster/', ':addon/')}/{name}/id"
    # A new cluster of the same name has no add-ons.
    key = f"{arn} {cluster['createdAt']}"
    return key, {"addonName": name, "clusterName": cluster_name, "addonArn": arn}


def CreateAddon(call) -> dict:
    """Create an add-on through the status CREATING."""
    key, addon = _addon(call)
    if key in call.addons:
        raise call.error("ResourceInUseException", "Addon already exists.")
    kept = call.request.keys() & {"addonVersion", "configurationValues", "serviceAccountRoleArn"}
    call.addons[key] = addon | {name: call.request[name] for name in kept}
    call.delay(key, [{"status": "CREATING"}] * 2)
    return {"addon": call.addons[key] | {"status": "CREATING"}}


def DescribeAddon(call) -> dict:
    """Report an add-on as degraded while its pods have no node."""
    key, addon = _addon(call)
    if key not in call.addons:
        raise call.error("ResourceNotFoundException", f"No addon: {addon['addonName']} found")
    groups = call.moto("ListNodegroups", clusterName=addon["clusterName"])["nodegroups"]
    has_nodes = any(_nodegroup(call, name)["scalingConfig"]["desiredSize"] for name in groups)
    state = {"status": "ACTIVE", "health": {"issues": []}}
    if addon["addonName"] in NEED_NODES and not has_nodes:
        state = {
            "status": "DEGRADED",
            "health": {"issues": [{"code": "InsufficientNumberOfReplicas"}]},
        }
    return {"addon": call.addons[key] | (call.next_view(key) or state)}
