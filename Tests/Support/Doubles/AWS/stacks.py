"""Resource types and update behaviour that moto's CloudFormation lacks, patched into moto's server.

Return values and update rules follow each type's page in the AWS CloudFormation Template Reference.
"""

import json
import uuid

from moto.autoscaling.models import FakeAutoScalingGroup
from moto.backends import get_backend
from moto.cloudformation import models, parsing
from moto.cloudformation.exceptions import UnformattedGetAttTemplateException, ValidationError
from moto.core.utils import pascal_to_camelcase, remap_nested_keys
from moto.ec2.models.subnets import Subnet
from moto.eks.models import EKSBackend

# The types that are modified when a resource that they refer to gets a new revision.
DEPENDENTS = {
    "AWS::ECS::Service": "AWS::ECS::TaskDefinition",
    "AWS::EKS::Nodegroup": "AWS::EC2::LaunchTemplate",
}
BALANCING = "AWS::ElasticLoadBalancingV2"


def camel(value: object) -> object:
    """Return properties with the keys of a JSON API."""
    return remap_nested_keys(value, pascal_to_camelcase)


class Resource:
    """A resource that exists only in its stack. Subclasses also create it in a service."""

    def __init__(self, name: str, account: str, region: str) -> None:
        self.name, self.account, self.region = name, account, region
        self.attributes = {}
        self.physical_resource_id = name

    def backend(self, service: str) -> object:
        """Return moto's backend of a service."""
        return get_backend(service)[self.account][self.region]

    def arn(self, service: str, path: str) -> str:
        """Return an ARN in the stack's account and region."""
        return f"arn:aws:{service}:{self.region}:{self.account}:{path}"

    def create(self, properties: dict) -> None:
        """Create the resource, and set its ID and attributes."""

    def update(self, properties: dict) -> None:
        """Modify the resource."""

    def remove(self) -> None:
        """Delete the resource."""

    # --- moto's interface ------------------------------------------------------------------

    @classmethod
    def create_from_cloudformation_json(cls, name, source, account, region, **_):
        resource = cls(name, account, region)
        resource.create(source["Properties"])
        return resource

    @classmethod
    def update_from_cloudformation_json(cls, original_resource, cloudformation_json, **_):
        original_resource.update(cloudformation_json["Properties"])
        return original_resource

    def delete(self, *_):
        self.remove()

    def is_created(self):
        return True

    def get_cfn_attribute(self, name):
        if name not in self.attributes:
            raise UnformattedGetAttTemplateException
        return self.attributes[name]

    @classmethod
    def has_cfn_attr(cls, _):
        # get_cfn_attribute refuses unknown names.
        return True


class Ingress(Resource):
    """A rule of a security group; moto's type ignores IPv6, and cannot be modified or deleted."""

    def create(self, properties: dict) -> None:
        source = properties.get("SourceSecurityGroupId")
        self.rules, self.group = self.backend("ec2").authorize_security_group_ingress(
            *(properties.get(key) for key in ("GroupId", "IpProtocol", "FromPort", "ToPort")),
            [{key: properties[key]} for key in ("CidrIp", "CidrIpv6") if key in properties],
            source_groups=[{"GroupId": source}] if source else [],
        )

    def update(self, properties: dict) -> None:
        self.remove()
        self.create(properties)

    def remove(self) -> None:
        for rule in self.rules:
            self.group.ingress_rules.remove(rule)
        self.rules = []


class SecurityGroup(Resource):
    """A group whose rules are modified in place; moto replaces the group."""

    def create(self, properties: dict) -> None:
        group = self.backend("ec2").create_security_group(
            self.name, properties["GroupDescription"], properties["VpcId"]
        )
        self.physical_resource_id, self.attributes = group.id, {"GroupId": group.id}
        self.rules = []
        self.update(properties)

    def update(self, properties: dict) -> None:
        while self.rules:
            self.rules.pop().remove()
        for declared in properties.get("SecurityGroupIngress", []):
            rule = Ingress(self.name, self.account, self.region)
            rule.create(declared | self.attributes)
            self.rules.append(rule)

    def remove(self) -> None:
        self.backend("ec2").delete_security_group(group_id=self.physical_resource_id)


class HostedZone(Resource):
    """A private zone; moto's type is public, has no final dot, and is never deleted."""

    def create(self, properties: dict) -> None:
        (vpc,) = properties["VPCs"]
        self.zones = get_backend("route53")[self.account]["global"]
        name = properties["Name"].removesuffix(".") + "."
        zone = self.zones.create_hosted_zone(name, True, None, vpc["VPCId"], vpc["VPCRegion"])
        self.physical_resource_id = zone.id

    def remove(self) -> None:
        self.zones.delete_hosted_zone(self.physical_resource_id)


class LoadBalancer(Resource):
    def create(self, properties: dict) -> None:
        mappings = properties.get("SubnetMappings", [])
        subnets = properties.get("Subnets") or [one["SubnetId"] for one in mappings]
        self.backend("ec2").describe_subnets(subnet_ids=subnets)
        if allocations := [one["AllocationId"] for one in mappings if "AllocationId" in one]:
            self.backend("ec2").address_by_allocation(allocations)
        name, suffix = properties.get("Name", self.name), uuid.uuid4().hex[:16]
        arn = self.arn("elasticloadbalancing", f"loadbalancer/net/{name}/{suffix}")
        self.physical_resource_id = arn
        self.attributes = {
            "LoadBalancerArn": arn,
            "DNSName": f"{name}-{suffix}.elb.{self.region}.amazonaws.com",
        }


class TargetGroup(Resource):
    def create(self, properties: dict) -> None:
        self.physical_resource_id = self.arn("elasticloadbalancing", f"targetgroup/{self.name}/1")
        self.attributes = {"TargetGroupArn": self.physical_resource_id}


class LogGroup(Resource):
    def create(self, properties: dict) -> None:
        self.name = self.physical_resource_id = properties.get("LogGroupName", self.name)
        self.backend("logs").create_log_group(self.name, {})
        self.attributes = {"Arn": self.arn("logs", f"log-group:{self.name}:*")}

    def remove(self) -> None:
        self.backend("logs").delete_log_group(self.name)


class Secret(Resource):
    def create(self, properties: dict) -> None:
        self.name = properties.get("Name", self.name)
        secrets = self.backend("secretsmanager")
        value, description = properties.get("SecretString"), properties.get("Description")
        secrets.create_secret(self.name, value, None, description, [], None, None, [], False)
        self.physical_resource_id = secrets.secrets[self.name].arn
        self.attributes = {"Id": self.physical_resource_id}

    def remove(self) -> None:
        self.backend("secretsmanager").delete_secret(self.name, None, True)


class ECSCluster(Resource):
    def create(self, properties: dict) -> None:
        self.name = self.physical_resource_id = properties.get("ClusterName", self.name)
        cluster = self.backend("ecs").create_cluster(self.name, camel(properties.get("Tags", [])))
        self.attributes = {"Arn": cluster.arn}

    def remove(self) -> None:
        self.backend("ecs").delete_cluster(self.name)


class TaskDefinition(Resource):
    def create(self, properties: dict) -> None:
        self.physical_resource_id = (
            self.backend("ecs")
            .register_task_definition(
                properties.get("Family", self.name),
                camel(properties["ContainerDefinitions"]),
                requires_compatibilities=properties.get("RequiresCompatibilities"),
                cpu=properties.get("Cpu"),
                memory=properties.get("Memory"),
            )
            .arn
        )
        self.attributes = {"TaskDefinitionArn": self.physical_resource_id}

    # Every change is a new revision.
    update = create


class Service(Resource):
    def create(self, properties: dict) -> None:
        self.service = self.backend("ecs").create_service(
            properties["Cluster"],
            properties.get("ServiceName", self.name),
            int(properties.get("DesiredCount", 1)),
            properties["TaskDefinition"],
            load_balancers=camel(properties.get("LoadBalancers")),
            launch_type=properties.get("LaunchType"),
            network_configuration=camel(properties.get("NetworkConfiguration")),
        )
        self.physical_resource_id = self.service.arn
        self.attributes = {"Name": self.service.name, "ServiceArn": self.service.arn}

    def update(self, properties: dict) -> None:
        self.service.task_definition = properties["TaskDefinition"]
        self.service.desired_count = int(properties.get("DesiredCount", self.service.desired_count))

    def remove(self) -> None:
        self.service.desired_count = 0
        self.service.status = "INACTIVE"


class EKSCluster(Resource):
    def create(self, properties: dict) -> None:
        self.name = self.physical_resource_id = properties.get("Name", self.name)
        network, ec2 = camel(properties["ResourcesVpcConfig"]), self.backend("ec2")
        vpc = ec2.get_subnet(network["subnetIds"][0]).vpc_id
        self.group = ec2.create_security_group(f"eks-cluster-sg-{self.name}", "EKS", vpc).id
        self.cluster = self.backend("eks").create_cluster(
            self.name,
            properties["RoleArn"],
            network | {"vpcId": vpc, "clusterSecurityGroupId": self.group},
            properties.get("Version"),
            tags={one["Key"]: one["Value"] for one in properties.get("Tags", [])},
        )
        # moto's endpoint is a name at AWS, which no test may contact.
        self.cluster.endpoint = "https://127.0.0.1:9"
        self.attributes = {
            "Arn": self.cluster.arn,
            "ClusterSecurityGroupId": self.group,
            "Endpoint": self.cluster.endpoint,
        }

    def update(self, properties: dict) -> None:
        self.cluster.version = properties.get("Version", self.cluster.version)

    def remove(self) -> None:
        self.backend("eks").delete_cluster(self.name)
        self.backend("ec2").delete_security_group(group_id=self.group)


class Nodegroup(Resource):
    # A change of one of these replaces the node group, which needs another name.
    FIXED = ("AmiType", "DiskSize", "InstanceTypes", "NodeRole", "Subnets")

    def create(self, properties: dict) -> None:
        self.created = properties
        self.cluster = properties["ClusterName"]
        self.name = properties.get("NodegroupName", self.name)
        group = self.backend("eks").create_nodegroup(
            self.cluster,
            properties["NodeRole"],
            self.name,
            properties["Subnets"],
            {"minSize": 1, "desiredSize": 2, "maxSize": 2},
            instance_types=properties.get("InstanceTypes"),
            labels=properties.get("Labels"),
        )
        self.update(properties)
        self.physical_resource_id = f"{self.cluster}/{self.name}"
        self.attributes = {"Arn": group.arn, "NodegroupName": self.name}

    def update(self, properties: dict) -> None:
        is_replaced = any(properties.get(key) != self.created.get(key) for key in self.FIXED)
        if is_replaced and properties.get("NodegroupName") == self.name:
            raise ValidationError(message=f"{self.name} has a custom name and cannot be replaced")
        self.scale(camel(properties.get("ScalingConfig", {})))

    def remove(self) -> None:
        self.scale({"minSize": 0, "desiredSize": 0})
        self.backend("eks").delete_nodegroup(self.cluster, self.name)

    def scale(self, sizes: dict) -> None:
        sizes = {key: int(size) for key, size in sizes.items()}
        self.backend("eks").update_nodegroup_config(self.cluster, self.name, scaling_config=sizes)


def update_nodegroup(
    eks, cluster_name, nodegroup_name, *, _moto=EKSBackend.update_nodegroup_config, **changes
):
    """Give a node group as many instances as its desired size."""
    update = _moto(eks, cluster_name, nodegroup_name, **changes)
    group = eks.clusters[cluster_name].nodegroups[nodegroup_name]
    ec2 = get_backend("ec2")[eks.account_id][eks.region_name]
    tags = {"eks:cluster-name": cluster_name, "eks:nodegroup-name": nodegroup_name}
    filters = {f"tag:{key}": [value] for key, value in tags.items()}
    found = ec2.describe_instances(filters | {"instance-state-name": ["running"]})
    nodes = [one.id for reservation in found for one in reservation.instances]
    size = group.scaling_config["desiredSize"]
    if nodes[size:]:
        ec2.terminate_instances(nodes[size:])
    for number in range(len(nodes), size):
        ec2.run_instances(
            *("ami-12c6146b", 1, None, []),
            instance_type=group.instance_types[0],
            is_instance_type_default=False,
            subnet_id=group.subnets[number % len(group.subnets)],
            associate_public_ip=True,
            tags={"instance": tags},
        )
    return update


def tags_of(eks, arn: str) -> dict:
    """Return the tags of a cluster or a node group; moto can only tag clusters."""
    groups = [one for cluster in eks.clusters.values() for one in cluster.nodegroups.values()]
    (resource,) = [one for one in [*eks.clusters.values(), *groups] if one.arn == arn]
    return resource.tags


def untag(eks, arn: str, keys: str | list[str]) -> None:
    """Remove tags from a cluster or a node group."""
    for key in [keys] if isinstance(keys, str) else keys:
        tags_of(eks, arn).pop(key, None)


def update_group(
    original_resource,
    cloudformation_json,
    new_resource_name,
    *,
    _moto=FakeAutoScalingGroup.update_from_cloudformation_json,
    **place,
):
    """Modify an Auto Scaling group in place; moto deletes and creates it."""
    group, properties = original_resource, cloudformation_json["Properties"]
    if properties.get("AutoScalingGroupName", group.name) != group.name:
        return _moto(group, new_resource_name, cloudformation_json, **place)
    group.min_size, group.max_size = int(properties["MinSize"]), int(properties["MaxSize"])
    group._set_launch_configuration(None, properties.get("LaunchTemplate"), None)
    size = int(properties.get("DesiredCapacity", group.desired_capacity))
    group.set_desired_capacity(min(max(size, group.min_size), group.max_size))
    return group


def create_subnet(name, source, *place, _moto=Subnet.create_from_cloudformation_json, **more):
    """Apply MapPublicIpOnLaunch, which moto ignores."""
    subnet = _moto(name, source, *place, **more)
    subnet.map_public_ip_on_launch = source["Properties"].get("MapPublicIpOnLaunch", False)
    return subnet


def update_resource(name, source, resources, *, _moto=parsing.parse_and_update_resource, **place):
    """Keep a resource whose type moto cannot modify; moto forgets it."""
    return _moto(name, source, resources, **place) or resources[name]


def delete_resource(stack, resource, source, *, _moto=parsing.ResourceMap._delete_resource):
    """Apply RetainExceptOnCreate, and delete what moto leaves behind."""
    if source.get("DeletionPolicy") == "RetainExceptOnCreate":
        return
    match source["Type"]:
        case "AWS::EC2::EIP":
            resource.ec2_backend.release_address(resource.public_ip)
        case "AWS::EC2::RouteTable":
            resource.ec2_backend.delete_route_table(resource.id)
        case "AWS::IAM::User" if resource.access_keys:
            # botocore, DeleteUser.
            raise ValidationError(message=f"user {resource.name} still has access keys")
        case _:
            _moto(stack, resource, source)


def differences(stack, template, parameters=None, *, _moto=parsing.ResourceMap.build_resource_diff):
    """Also modify the dependents of a new revision, and modify them last."""
    found, resources = _moto(stack, template, parameters), template["Resources"]
    changed = list(found["Modify"])
    for name, resource in resources.items():
        if resource["Type"] not in DEPENDENTS or name in found["Add"]:
            continue
        revised = [one for one in changed if resources[one]["Type"] == DEPENDENTS[resource["Type"]]]
        if name not in changed and any(f'"{one}"' in json.dumps(resource) for one in revised):
            found["Modify"].append(name)
    found["Modify"].sort(key=lambda name: resources[name]["Type"] in DEPENDENTS)
    return found


def apply(change_set, *, _moto=models.ChangeSet.apply):
    """Evaluate the outputs of the new template, which moto does only without a change set."""
    stack = change_set.stack
    try:
        _moto(change_set)
    except KeyError as missing:
        raise ValidationError(message=f"unknown resource or missing property {missing}") from None
    stack.output_map = parsing.OutputMap(
        stack.resource_map, change_set.template_dict, stack.stack_id
    )


def evaluate(value, resources, *, _moto=parsing.clean_json):
    """List the zones of the stack's region for an empty Fn::GetAZs; moto lists those of us-east-1."""
    if value == {"Fn::GetAZs": ""}:
        value = {"Fn::GetAZs": resources["AWS::Region"]}
    return _moto(value, resources)


def install() -> None:
    """Patch moto."""
    parsing.get_model_map().update(
        {
            "AWS::EC2::SecurityGroup": SecurityGroup,
            "AWS::EC2::SecurityGroupIngress": Ingress,
            "AWS::ECS::Cluster": ECSCluster,
            "AWS::ECS::Service": Service,
            "AWS::ECS::TaskDefinition": TaskDefinition,
            "AWS::EKS::Cluster": EKSCluster,
            "AWS::EKS::Nodegroup": Nodegroup,
            "AWS::EKS::PodIdentityAssociation": Resource,
            f"{BALANCING}::Listener": Resource,
            f"{BALANCING}::LoadBalancer": LoadBalancer,
            f"{BALANCING}::TargetGroup": TargetGroup,
            "AWS::Logs::LogGroup": LogGroup,
            "AWS::Route53::HostedZone": HostedZone,
            "AWS::SecretsManager::Secret": Secret,
        }
    )
    parsing.clean_json = evaluate
    parsing.parse_and_update_resource = update_resource
    parsing.ResourceMap.build_resource_diff = differences
    parsing.ResourceMap._delete_resource = delete_resource
    models.ChangeSet.apply = apply
    Subnet.create_from_cloudformation_json = staticmethod(create_subnet)
    EKSBackend.update_nodegroup_config = update_nodegroup
    EKSBackend.tag_resource = lambda eks, arn, tags: tags_of(eks, arn).update(tags)
    EKSBackend.untag_resource = untag
    FakeAutoScalingGroup.update_from_cloudformation_json = staticmethod(update_group)
