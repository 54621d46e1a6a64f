# The reader of k3s's settings on a host. No other script parses a unit, an environment file or a config file.
#
# It prints records of tab-separated fields. They contain credentials, so they leave the host only through redact.sh.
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

# The texts of config-file.awk and host-settings.awk, and the `selected` input of the latter.
helix_config_program=${helix_config_program?}
helix_settings_program=${helix_settings_program?}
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

# `helix_file_records FILE…` prints the records of config files.
helix_file_records() { [ $# = 0 ] || LC_ALL=C awk -v keys="$helix_key_names" "$helix_config_program" "$@"; }

# `helix_records SERVICE` prints the records of a unit and of the config files.
helix_records() { helix_unit_records "$1" && helix_with_config_files helix_file_records; }

# `helix_settings SERVICE` prints `setting SERVICE KEY ORIGIN VALUE` for each setting that `HostSettings` reads.
helix_settings() {
  helix_records "$1" | LC_ALL=C awk -v unit="$1.service" -v selected="$helix_selected_keys" "$helix_settings_program" |
    while IFS='	' read -r key origin value; do
      case $key in
      config) usual=/etc/rancher/k3s/config.yaml ;;
      *) usual= ;;
      esac
      # shellcheck disable=SC3013  # dash and BusyBox have -ef.
      [ "${value%/}" = "$usual" ] || [ "$value" -ef "$usual" ] ||
        printf 'setting %s\t%s\t%s\t%s\n' "$1" "$key" "$origin" "$value"
    done
}

# `helix_all_settings` prints the settings of every unit that may run k3s.
helix_all_settings() {
  [ -z "${helix_cached_settings+set}" ] || { printf '%s\n' "$helix_cached_settings"; return; }
  for helix_unit in $(helix_k3s_units); do helix_settings "$helix_unit" || :; done
}
