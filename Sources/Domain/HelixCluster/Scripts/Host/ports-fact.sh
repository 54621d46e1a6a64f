# Prints `PORT [PROCESS]` for each of some ports on which something other than k3s listens, and then `asked`.
#
# It reads /proc, because not every host has ss. A listener belongs to k3s if its process is in the cgroup of k3s's unit.
: inline

# Words of the form `HEX=DECIMAL`; /proc has a port as four hexadecimal digits.
helix_ports=${helix_ports?}
helix_owners_program=$(cat port-owners.awk)

. k3s-units.sh

# Containers and their shims are not children of k3s, so the number of these processes does not depend on the pods.
helix_show_units -p MainPID
helix_select "$helix_properties" MainPID=
helix_likely=
for helix_pid in $helix_selected; do
  helix_likely="$helix_likely $helix_pid"
  for helix_file in "/proc/$helix_pid"/task/*/children; do
    helix_line=
    read -r helix_line 2>/dev/null <"$helix_file" || :
    helix_likely="$helix_likely $helix_line"
  done
done
helix_found=$(units=$helix_unit_names awk -v ports="$helix_ports" -v likely="$helix_likely" "$helix_owners_program") && {
  [ -z "$helix_found" ] || helix_print "$helix_found" | sort -u | while read -r helix_port helix_pid; do
    printf '%s\n' "$helix_port${helix_pid:+ $(cat "/proc/$helix_pid/comm" 2>/dev/null)}"
  done
  echo asked
}
