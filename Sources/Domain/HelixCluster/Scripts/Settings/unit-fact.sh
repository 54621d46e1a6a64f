# Prints the systemd unit of k3s, its command line and its settings in the environment, the variable names of its
# environment file, the checksums of the kill and uninstall scripts, and the state of the links to k3s. The last line
# is `end`.
: inline

# `server` or `agent`, and the default name of its unit.
helix_role=${helix_role?}
helix_default_service=${helix_default_service?}
# The text that identifies a file that helix-infra wrote.
helix_generated_mark=${helix_generated_mark?}
# The commands that are links to k3s.
set -- "$@"

. checksums.sh
. k3s-units.sh
. raw-text.sh

helix_find_service "$helix_role"
helix_service=${helix_service:-$helix_default_service}
echo "service $helix_service"
helix_property "$helix_service.service" DropInPaths
# shellcheck disable=SC2086  # systemd separates the paths by spaces.
[ -z "$helix_selected" ] ||
  helix_print "$(grep -ls '^[[:blank:]]*ExecStart[[:blank:]]*=' $helix_selected)" 'command-drop-in '
helix_read_unit "$helix_service"
[ -z "$helix_filtered" ] || helix_print "$helix_filtered" | helix_raw settings
helix_unit=/etc/systemd/system/$helix_service.service
[ ! -f "$helix_unit" ] || {
  echo unit
  helix_raw unit <"$helix_unit"
}
[ ! -f "$helix_unit.env" ] || {
  stat -c 'environment %a %U' "$helix_unit.env"
  [ ! -s "$helix_unit.env" ] || sed -n 's/^ *\([A-Za-z_][A-Za-z0-9_]*\)=.*/variable \1/p' "$helix_unit.env"
}
helix_bin=/usr/local/bin
helix_scripts="$helix_bin/k3s-killall.sh $helix_bin/$helix_default_service-uninstall.sh"
# shellcheck disable=SC2086  # The paths contain no blanks.
helix_own=$(grep -lsF "$helix_generated_mark" $helix_scripts) || :
# shellcheck disable=SC2086
helix_sums=${helix_own:+$(sha256sum -- $helix_own)}
for helix_file in $helix_scripts; do
  helix_sum=${helix_sums%"  $helix_file"*}
  case $helix_own in *"$helix_file"*) ;; *) helix_sum=other ;; esac
  [ ! -f "$helix_file" ] || echo "script $helix_file ${helix_sum##*"$helix_nl"}"
done
helix_links=
for helix_name; do [ ! -L "$helix_bin/$helix_name" ] || helix_links="$helix_links $helix_bin/$helix_name"; done
# BusyBox's readlink takes only one path. This prints `'PATH' -> 'TARGET'`, with double quotes in uutils 0.0.30.
# shellcheck disable=SC2086
helix_links=${helix_links:+$(LC_ALL=C QUOTING_STYLE=shell-always stat -c %N $helix_links)}
for helix_name; do
  helix_path=$helix_bin/$helix_name helix_found=none
  if [ -e "$helix_path" ] || [ -L "$helix_path" ] || command -v "$helix_name" >/dev/null; then helix_found=other; fi
  case $helix_links in
  *"$helix_path"?' -> '?k3s[\'\"]* | *"$helix_path"?' -> '?"$helix_bin"/k3s[\'\"]*) helix_found=k3s ;;
  esac
  echo "link $helix_name $helix_found"
done
echo end
