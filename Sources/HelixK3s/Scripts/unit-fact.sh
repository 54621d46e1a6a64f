# Prints the systemd unit of k3s without its secrets, the variable names of its environment file, the checksums
# of the kill and uninstall scripts, and the state of the links to k3s. The last line is `end`.

# `k3s` or `k3s-agent`.
helix_service=${helix_service?}
# The text of redact-unit.awk, and its two variables.
helix_redact_unit=${helix_redact_unit?}
helix_secret_flags=${helix_secret_flags?}
helix_hidden_mark=${helix_hidden_mark?}
# Text that identifies a script that helix-infra wrote.
helix_generated_mark=${helix_generated_mark?}
# The commands that are links to k3s.
set -- "$@"

helix_unit=/etc/systemd/system/$helix_service.service
[ ! -f "$helix_unit" ] || {
  echo unit
  awk -v hide=" $helix_secret_flags " -v mark="$helix_hidden_mark" "$helix_redact_unit" <"$helix_unit"
}
[ ! -f "$helix_unit.env" ] || {
  stat -c 'environment %a %U' "$helix_unit.env"
  sed -n 's/^ *\([A-Za-z_][A-Za-z0-9_]*\)=.*/variable \1/p' "$helix_unit.env"
}
for helix_file in /usr/local/bin/k3s-killall.sh "/usr/local/bin/$helix_service-uninstall.sh"; do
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
