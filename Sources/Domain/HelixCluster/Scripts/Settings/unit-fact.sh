# Prints the systemd unit of k3s, its command line and its settings in the environment, the variable names of its
# environment file, the checksums of the kill and uninstall scripts, and the state of the links to k3s. The last line
# is `end`. Secrets are replaced by their fingerprints.

# `server` or `agent`, and the default name of its unit.
helix_role=${helix_role?}
helix_default_service=${helix_default_service?}
# The inputs of redact.awk.
helix_form=${helix_form?}
helix_declared=${helix_declared?}
# The commands that are links to k3s.
set -- "$@"

. k3s-units.sh
. redact.sh

helix_command() (
  for file in $(systemctl show -p DropInPaths "$1.service" 2>/dev/null | sed -n 's/^DropInPaths=//p'); do
    ! grep -qs '^[[:blank:]]*ExecStart[[:blank:]]*=' "$file" || printf 'command-drop-in %s\n' "$file"
  done
  helix_unit_records "$1" | helix_report "$helix_form" "$helix_declared"
)

helix_service=$(helix_k3s_service "$helix_role")
helix_service=${helix_service:-$helix_default_service}
echo "service $helix_service"
helix_command "$helix_service"
helix_unit=/etc/systemd/system/$helix_service.service
[ ! -f "$helix_unit" ] || {
  echo unit
  helix_redact unit <"$helix_unit"
}
[ ! -f "$helix_unit.env" ] || {
  stat -c 'environment %a %U' "$helix_unit.env"
  sed -n 's/^ *\([A-Za-z_][A-Za-z0-9_]*\)=.*/variable \1/p' "$helix_unit.env"
}
for helix_file in /usr/local/bin/k3s-killall.sh "/usr/local/bin/$helix_default_service-uninstall.sh"; do
  [ -f "$helix_file" ] || continue
  if grep -qF "$helix_generated_mark" "$helix_file"; then
    printf 'script %s %s\n' "$helix_file" "$(sha256sum <"$helix_file" | cut -c1-64)"
  else printf 'script %s other\n' "$helix_file"; fi
done
for helix_name in "$@"; do
  helix_path=/usr/local/bin/$helix_name
  helix_target=
  [ ! -L "$helix_path" ] || helix_target=$(readlink "$helix_path")
  if [ "$helix_target" = k3s ] || [ "$helix_target" = /usr/local/bin/k3s ]
  then helix_found=k3s
  elif [ -e "$helix_path" ] || [ -L "$helix_path" ] || command -v "$helix_name" >/dev/null
  then helix_found=other
  else helix_found=none; fi
  printf 'link %s %s\n' "$helix_name" "$helix_found"
done
echo end
