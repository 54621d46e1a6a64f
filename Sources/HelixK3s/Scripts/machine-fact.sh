# Prints a machine's identity, resources and addresses, as `MachineFacts` reads them.

# The text of machine-resources.awk.
helix_resources=${helix_resources?}

printf 'machine %s\n' "$(uname -m)"
helix_line() {
  helix_value=
  [ ! -r "$2" ] || IFS= read -r helix_value <"$2"
  printf '%s %s\n' "$1" "$helix_value"
}
helix_line machine-id /etc/machine-id
helix_line boot-id /proc/sys/kernel/random/boot_id
helix_line hostname /proc/sys/kernel/hostname
[ ! -d /run/systemd/system ] || echo systemd
# A disk may be mounted at any directory of the path.
helix_directory() {
  helix_at=$1
  until [ -d "${helix_at:-/}" ]; do helix_at=${helix_at%/*}; done
  printf '%s\n' "${helix_at:-/}"
}
# An interrupted upload is resumed, so its bytes count as free.
helix_part=$({ wc -c </usr/local/bin/k3s.part; } 2>/dev/null)
df -Pk "$(helix_directory /var/lib/rancher/k3s)" "$(helix_directory /usr/local/bin)" |
  awk -v part="$helix_part" "$helix_resources"
# hostname omits addresses on the loopback interface, and on interfaces that are down.
printf 'addresses %s %s\n' "$(hostname -I 2>/dev/null)" \
  "$(ip -o address show scope global 2>/dev/null | awk '{ sub("/.*", "", $4); printf "%s ", $4 }')"
# This comes last, because a shell that cannot read the file exits.
# shellcheck disable=SC1091  # The file is on the host.
. /etc/os-release && printf 'system %s\n' "$PRETTY_NAME"
