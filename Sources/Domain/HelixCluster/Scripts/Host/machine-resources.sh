helix_resources=$(cat machine-resources.awk)

# `helix_directory PATH` sets `helix_at` to the longest part that exists. A disk may be mounted at any directory of the path.
helix_directory() {
  helix_at=$1
  until [ -d "$helix_at" ]; do helix_at=$(dirname -- "$helix_at"); done
}

# `helix_resources_for DATA-DIRECTORY` prints the free disk space, the memory and the cgroups of the machine.
helix_resources_for() {
  # An interrupted upload is resumed, so its bytes count as free.
  helix_part=
  [ ! -r /usr/local/bin/k3s.part ] || helix_part=$(wc -c </usr/local/bin/k3s.part)
  helix_directory "$1"
  set -- "$1" "$helix_at"
  helix_directory /usr/local/bin
  df -Pk "$2" "$helix_at" | awk -v part="$helix_part" "$helix_resources"
  # These files can override the kubelet's eviction thresholds; see `EvictionThreshold`.
  for helix_file in "$1"/agent/etc/kubelet.conf.d/*.conf /etc/rancher/k3s/config.yaml.d/*; do
    if [ -f "$helix_file" ] && [ "${helix_file##*/}" != 00-k3s-defaults.conf ] &&
      grep -qsE '^[^#]*(evictionHard|kubelet-arg)' "$helix_file"
    then echo eviction-override-data; fi
  done
}
