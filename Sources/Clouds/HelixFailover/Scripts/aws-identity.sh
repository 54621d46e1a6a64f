# Sets the node name and the provider ID of an EC2 instance, in the form that cluster-autoscaler parses
# (kubernetes/autoscaler cluster-autoscaler/cloudprovider/aws/aws_cloud_provider.go, `AwsRefFromProviderId`).
# shellcheck disable=SC2034  # join-machine.sh uses them.
name=$(cloud-init query instance_id)
id=aws:///$(cloud-init query v1.availability_zone)/$name
