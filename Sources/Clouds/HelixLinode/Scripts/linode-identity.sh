# Sets the node name and the provider ID of a Linode.
# shellcheck disable=SC2034  # join-machine.sh uses them.
name=$(cloud-init query ds.meta_data.label)
id=linode://$(cloud-init query instance_id)
