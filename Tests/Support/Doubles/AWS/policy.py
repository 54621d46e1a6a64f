"""Enforces an IAM policy on the API calls of the aws CLI, which moto would all allow.

STRICT_AWS_POLICY names the policy file; without it, or if it is empty, every call is allowed. Each denial is also
appended to that path plus ".denied", so that a test detects denials that the caller ignores.

The policy belongs to the credentials in AWS_ACCESS_KEY_ID, not to the S3 keys of k3s, which come from a file.
moto creates the resources of a stack internally, so CloudFormation's own requests are not checked.
Actions, ARNs and condition keys follow AWS's Service Authorization Reference.
"""

import fnmatch
import json
import os
import pathlib
import urllib.parse
from collections.abc import Callable

from botocore.exceptions import ClientError

# moto's account.
ACCOUNT = "123456789012"
# The operations whose action has another name.
ACTIONS = {
    "elbv2:DescribeTargetHealth": "elasticloadbalancing:DescribeTargetHealth",
    "s3:CompleteMultipartUpload": "s3:PutObject",
    "s3:CopyObject": "s3:PutObject",
    "s3:CreateMultipartUpload": "s3:PutObject",
    "s3:DeleteObjects": "s3:DeleteObject",
    "s3:HeadBucket": "s3:ListBucket",
    "s3:HeadObject": "s3:GetObject",
    "s3:ListObjects": "s3:ListBucket",
    "s3:ListObjectsV2": "s3:ListBucket",
    "s3:UploadPart": "s3:PutObject",
    "service-quotas:GetServiceQuota": "servicequotas:GetServiceQuota",
}
# botocore, GetCallerIdentity: it needs no permission.
ALWAYS_ALLOWED = "sts:GetCallerIdentity"
# An action, the ARN of its resource, and the values of its condition keys.
Access = tuple[str, str, dict[str, list[str]]]


def action_of(service: str, operation: str) -> str:
    """Return the IAM action of an API operation."""
    return ACTIONS.get(f"{service}:{operation}", f"{service}:{operation}")


def listed(value: str | list[str]) -> list[str]:
    """Return a policy element, which may be a single string, as a list."""
    return [value] if isinstance(value, str) else value


def matches(text: str, patterns: str | list[str]) -> bool:
    """Return whether the text matches a pattern with IAM's wildcards."""
    return any(fnmatch.fnmatchcase(text, one.replace("[", "[[]")) for one in listed(patterns))


def is_met(comparison: str, found: list[str], wanted: list[str]) -> bool:
    """Evaluate a condition for the values of its key; an unknown operator is an error."""
    return {
        "StringEquals": any(one in wanted for one in found),
        "StringLike": any(matches(one, wanted) for one in found),
        "ArnLike": any(matches(one, wanted) for one in found),
        "ForAnyValue:StringEquals": any(one in wanted for one in found),
        "ForAllValues:StringEquals": all(one in wanted for one in found),
    }[comparison]


def allows(statement: dict, access: Access) -> bool:
    """Return whether a statement allows an access."""
    action, resource, keys = access
    if statement["Effect"] != "Allow":
        raise ValueError(f"unsupported effect in {statement}")
    return (
        matches(action, statement["Action"])
        and matches(resource, statement["Resource"])
        and all(
            is_met(comparison, keys.get(key, []), listed(wanted))
            for comparison, tests in statement.get("Condition", {}).items()
            for key, wanted in tests.items()
        )
    )


def s3_accesses(action: str, request: dict) -> list[Access]:
    """Return the accesses of a request to S3."""
    bucket = f"arn:aws:s3:::{request.get('Bucket')}"
    objects = request.get("Delete", {}).get("Objects", [request])
    found = [(action, f"{bucket}/{one['Key']}" if "Key" in one else bucket, {}) for one in objects]
    if source := request.get("CopySource"):
        path = source if isinstance(source, str) else f"{source['Bucket']}/{source['Key']}"
        found.append(("s3:GetObject", f"arn:aws:s3:::{urllib.parse.unquote(path)}", {}))
    return found


def route53_access(action: str, request: dict) -> Access:
    """Return the access of a request to Route 53."""
    kind, name = (
        ("change", "Id") if action.endswith("GetChange") else ("hostedzone", "HostedZoneId")
    )
    names = [
        change["ResourceRecordSet"]["Name"].lower().removesuffix(".").replace("*", "\\052")
        for change in request.get("ChangeBatch", {}).get("Changes", [])
    ]
    return (
        action,
        f"arn:aws:route53:::{kind}/{request.get(name, '').split('/')[-1]}",
        {"route53:ChangeResourceRecordSetsNormalizedRecordNames": names},
    )


def ecs_resources(arn: str, request: dict) -> list[str]:
    """Return the resources of a request to ECS."""
    if "resourceArn" in request:
        return [request["resourceArn"]]
    cluster = request.get("cluster", "default").split("/")[-1]
    if services := listed(request.get("service") or request.get("services", [])):
        return [f"{arn}service/{cluster}/{one.split('/')[-1]}" for one in services]
    return [f"{arn}cluster/{one.split('/')[-1]}" for one in request.get("clusters", [cluster])]


def eks_resource(arn: str, operation: str, request: dict) -> str:
    """Return the resource of a request to EKS."""
    cluster = request.get("clusterName") or request.get("name")
    # What does not exist yet is created in its cluster.
    if not operation.startswith("Create"):
        for kind in ("nodegroup", "addon"):
            if name := request.get(f"{kind}Name"):
                return f"{arn}{kind}/{cluster}/{name}/id"
    return request.get("resourceArn") or (f"{arn}cluster/{cluster}" if cluster else "*")


def eks_accesses(arn: str, operation: str, request: dict) -> list[Access]:
    """Return the accesses of a request to EKS, including the roles that it passes."""
    roles = [one["roleArn"] for one in request.get("podIdentityAssociations", [])]
    roles += listed(request.get("serviceAccountRoleArn", []))
    found = [(f"eks:{operation}", eks_resource(arn, operation, request), {})]
    return found + [("iam:PassRole", role, {}) for role in roles]


def ebs_accesses(client: object, operation: str, request: dict, send: Callable) -> list[Access]:
    """Return the accesses of a request for an EBS volume or snapshot, whose ARN has no account."""
    action, arn = f"ec2:{operation}", f"arn:aws:ec2:{client.meta.region_name}:"
    kind, account = ("Volume", ACCOUNT) if "VolumeId" in request else ("Snapshot", "")
    name = request[f"{kind}Id"]
    (resource,) = send(client, f"Describe{kind}s", {f"{kind}Ids": [name]})[f"{kind}s"]
    keys = {f"ec2:ResourceTag/{tag['Key']}": [tag["Value"]] for tag in resource.get("Tags", [])}
    found = [(action, f"{arn}{account}:{kind.lower()}/{name}", keys)]
    if operation == "CreateSnapshot":
        found.append((action, f"{arn}:snapshot/*", {}))
    if "TagSpecifications" in request:
        found.append(("ec2:CreateTags", f"{arn}:snapshot/*", {"ec2:CreateAction": [operation]}))
    return found


def accesses(client: object, operation: str, request: dict, send: Callable) -> list[Access]:
    """Return everything that IAM checks for a request; `send` makes an unchecked one."""
    service = client.meta.service_model.service_name
    action = action_of(service, operation)
    arn = f"arn:aws:{service}:{client.meta.region_name}:{ACCOUNT}:"
    if service == "s3":
        return s3_accesses(action, request)
    if service == "route53":
        return [route53_access(action, request)]
    if action == "ecs:ListServices":
        cluster = request.get("cluster", "default").split("/")[-1]
        return [(action, "*", {"ecs:cluster": [f"{arn}cluster/{cluster}"]})]
    if service == "ecs":
        return [(action, resource, {}) for resource in ecs_resources(arn, request)]
    if service == "eks":
        return eks_accesses(arn, operation, request)
    if action in ("ec2:CreateSnapshot", "ec2:DeleteSnapshot", "ec2:DeleteVolume"):
        return ebs_accesses(client, operation, request, send)
    if service == "scheduler":
        roles = [request["Target"]["RoleArn"]] if "Target" in request else []
        passed = [("iam:PassRole", role, {}) for role in roles]
        return [(action, f"{arn}schedule/default/{request.get('Name')}", {}), *passed]
    if name := request.get("SecretId"):
        # The ARN of a secret ends in six random characters.
        return [(action, name if name.startswith("arn:") else f"{arn}secret:{name}-AbCdEf", {})]
    if operation == "TerminateInstanceInAutoScalingGroup" and "InstanceId" in request:
        found = send(
            client, "DescribeAutoScalingInstances", {"InstanceIds": [request["InstanceId"]]}
        )
        groups = [one["AutoScalingGroupName"] for one in found["AutoScalingInstances"]]
        return [
            (action, f"{arn}autoScalingGroup:id:autoScalingGroupName/{one}", {}) for one in groups
        ]
    if service == "cloudformation" and "StackName" in request:
        name = request["StackName"]
        return [(action, name if name.startswith("arn:") else f"{arn}stack/{name}/id", {})]
    if action == "cloudformation:DescribeStacks":
        # botocore, DescribeStacks.StackName.
        return [(action, "*", {}), ("cloudformation:ListStacks", "*", {})]
    if operation.startswith("Describe"):
        return [(action, "*", {})]
    if action in ("autoscaling:CreateOrUpdateTags", "autoscaling:DeleteTags"):
        prefix = f"{arn}autoScalingGroup:id:autoScalingGroupName/"
        return [(action, prefix + tag["ResourceId"], {}) for tag in request["Tags"]]
    if group := request.get("AutoScalingGroupName"):
        return [(action, f"{arn}autoScalingGroup:id:autoScalingGroupName/{group}", {})]
    names = listed(request.get("InstanceId") or request.get("InstanceIds") or [])
    found = []
    for name in names + request.get("Resources", []):
        (reservation,) = send(client, "DescribeInstances", {"InstanceIds": [name]})["Reservations"]
        tags = reservation["Instances"][0].get("Tags", [])
        keys = {f"ec2:ResourceTag/{tag['Key']}": [tag["Value"]] for tag in tags}
        found.append((action, f"{arn}instance/{name}", keys))
    return found or [(action, "*", {})]


def denial(operation: str, action: str, resource: str) -> ClientError:
    """Return the error with which a service reports a denial."""
    codes = dict.fromkeys(("ecs", "eks", "scheduler", "secretsmanager"), "AccessDeniedException")
    code = (codes | {"ec2": "UnauthorizedOperation"}).get(
        action.split(":", maxsplit=1)[0], "AccessDenied"
    )
    message = (
        f"User: arn:aws:iam::{ACCOUNT}:user/operator is not authorized to perform: {action}"
        f" on resource: {resource} because no identity-based policy allows the {action} action"
    )
    # The response to a HEAD request has no body (botocore, HeadObject).
    if operation.startswith("Head"):
        code, message = "403", "Forbidden"
    return ClientError({"Error": {"Code": code, "Message": message}}, operation)


def enforce(client: object, operation: str, request: dict, send: Callable) -> None:
    """Raise the service's error if the caller's policy does not allow a request."""
    path = os.environ.get("STRICT_AWS_POLICY")
    if not path or "AWS_ACCESS_KEY_ID" not in os.environ:
        return
    statements = json.loads(pathlib.Path(path).read_text())["Statement"]
    for access in accesses(client, operation, request, send):
        action, resource, _ = access
        if action != ALWAYS_ALLOWED and not any(allows(one, access) for one in statements):
            with pathlib.Path(f"{path}.denied").open("a") as denied:
                print(action, resource, file=denied)
            raise denial(operation, action, resource)
