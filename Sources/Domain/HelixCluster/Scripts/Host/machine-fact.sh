# Prints a machine's identity, resources, addresses and default routes, as `MachineFacts` reads them.
: inline

. data-dir.sh
. machine-resources.sh
. selinux-state.sh
. drop-in-link.sh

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
[ -z "$helix_data_flag" ] || printf 'data-dir %s\n' "$helix_data"
helix_resources_for "$helix_data"
# hostname omits addresses on the loopback interface, and on interfaces that are down.
ip -o address show scope global 2>/dev/null | awk -v all="$(hostname -I 2>/dev/null)" '
{ print "interface", $2, $4; sub("/.*", "", $4); all = all " " $4 }
END {
  print "addresses", all
  # Kubernetes reads the same files (apimachinery pkg/util/net/interface.go). The IPv6 entries of lo are not routes.
  while ((status = (getline < "/proc/net/route")) > 0) if ($2 == "00000000" && !ipv4) ipv4 = $1
  if (status == 0 && !ipv4) print "no-default-route IPv4"
  while ((getline < "/proc/net/ipv6_route") > 0) if ($1 ~ /^0+$/ && $2 == "00" && $10 != "lo" && !ipv6) ipv6 = $10
  if (!ipv6) print "no-default-route IPv6"
  if (ipv4 || ipv6) print "default-interface", (ipv4 ? ipv4 : ipv6) }'
# The firmware of a Raspberry Pi reads the kernel command line from one of these files.
# With Ubuntu's A/B boot, a kernel update fills new/, which replaces current/ at the next boot.
for helix_file in $(grep -sL cgroup_enable=memory /boot/firmware/new/cmdline.txt) \
  /boot/firmware/current/cmdline.txt /boot/firmware/cmdline.txt /boot/cmdline.txt
do
  [ ! -f "$helix_file" ] || { echo "cmdline-file $helix_file"; break; }
done
helix_selinux_state
helix_unlinked_drop_ins 'unlinked-drop-in '
# Without `command`, a shell that cannot parse the file exits.
# shellcheck disable=SC1091,SC2031  # The file is on the host.
[ -r /etc/os-release ] && command . /etc/os-release && printf 'system %s\n' "$PRETTY_NAME"
