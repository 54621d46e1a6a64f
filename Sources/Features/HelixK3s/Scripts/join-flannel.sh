# Makes flannel on a new cloud machine use the interface that leads to the cluster, unless it has the default route.

# The node address of a server.
peer=${peer?}

link=$(ip -o route get "$peer" | sed -n 's/.* dev \([^ ]*\).*/\1/p')
[ -z "$link" ] || ip route show default | grep -qF " dev $link " ||
  echo "flannel-iface: $link" >>/etc/rancher/k3s/config.yaml.d/machine.yaml
