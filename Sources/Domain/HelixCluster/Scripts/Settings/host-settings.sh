# The reader of k3s's settings on a host. No other script parses a unit, an environment file or a config file.
#
# It prints records of tab-separated fields. They contain credentials, so they leave the host only as `RawText`.
#
#   variable  KEY  NAME=   VALUE  LINE  FILE   KEY is empty unless k3s reads the variable as a setting
#   word      -    -       VALUE  LINE         a word of the command that belongs to no flag of the subcommand
#   role      -    -       VALUE  LINE         the subcommand
#   flag      KEY  PREFIX  VALUE  LINE         PREFIX is `--name=`, `--name ` or, without a value, `--name`
#   file      -    PATH                        the start of a config file
#   invalid   -    NUMBER                      a line of that file that cannot be parsed
#   appendable                                 an unindented entry can be appended to that file
#   key       KEY  SHAPE   NAME                an entry: SHAPE is `scalar` or `list`, and NAME the key as written
#   item      -    STYLE   VALUE  YAML         one of its values: `plain`, `single`, `double`, `secret` or `nested`
#
# KEY is the long name of a setting. VALUE is escaped for `printf %b`, and LINE is the value on one line.

helix_config_program=$(cat config-file.awk)
helix_settings_program=$(cat host-settings.awk)
# The `selected` input of host-settings.awk.
helix_selected_keys=${helix_selected_keys?}

. k3s-units.sh

# `helix_with_config_files COMMAND…` runs a command with the paths of the config files, in the order in which k3s reads
# them. That includes names that start with a dot (k3s pkg/configfilearg/parser.go, `dotDFiles`).
helix_with_config_files() {
  for helix_config in /etc/rancher/k3s/config.yaml /etc/rancher/k3s/config.yaml.d/.* /etc/rancher/k3s/config.yaml.d/*; do
    case $helix_config in *.[Yy][Aa][Mm][Ll] | *.[Yy][Mm][Ll]) [ ! -f "$helix_config" ] || set -- "$@" "$helix_config" ;; esac
  done
  "$@"
}

# `helix_file_records FILE…` prints the records of config files. `helix_read_files FILE…` leaves them in
# `helix_config_records`, and `helix_read_config` does so for all config files.
helix_file_records() {
  if helix_read_files "$@"; then set -- 0; else set -- 1; fi
  helix_print "$helix_config_records"
  return "$1"
}
helix_read_files() { helix_config_records=${1:+$(LC_ALL=C awk -v keys="$helix_key_names" "$helix_config_program" "$@")}; }
helix_read_config() {
  helix_config_records=${helix_cached_config-}
  [ -n "$helix_config_records" ] || helix_with_config_files helix_read_files
}

# `helix_records SERVICE` prints the records of a unit and of the config files.
helix_records() { helix_unit_records "$1" && helix_with_config_files helix_file_records; }

# `helix_settings SERVICE…` prints `setting SERVICE KEY ORIGIN VALUE` for each setting that `HostSettings` reads.
# `helix_read_settings SERVICE…` leaves those lines in `helix_setting_lines`.
helix_settings() { helix_read_settings "$@"; helix_print "$helix_setting_lines"; }
helix_read_settings() {
  helix_setting_lines=
  helix_read_config || :
  for helix_reader; do
    helix_read_unit "$helix_reader" || :
    [ -z "$helix_filtered$helix_config_records" ] || helix_awk "$helix_filtered$helix_nl$helix_config_records" \
      -v unit="$helix_reader.service" -v selected="$helix_selected_keys" "$helix_settings_program" || :
    helix_each "$helix_filtered" helix_add_setting
  done
}
helix_add_setting() {
  case $1 in 'config	'*) set -- "$1" "${1##*	}" /etc/rancher/k3s/config.yaml ;; *) set -- "$1" "${1##*	}" '' ;; esac
  # shellcheck disable=SC3013  # dash and BusyBox have -ef.
  [ "${2%/}" = "$3" ] || [ "$2" -ef "$3" ] || helix_setting_lines="${helix_setting_lines}setting $helix_reader	$1$helix_nl"
}

# `helix_all_settings` prints the settings of every unit that may run k3s.
helix_all_settings() {
  [ -z "${helix_cached_settings+set}" ] || { helix_print "$helix_cached_settings"; return; }
  helix_find_units
  # shellcheck disable=SC2086  # The names contain no blanks.
  helix_settings $helix_unit_names
}
