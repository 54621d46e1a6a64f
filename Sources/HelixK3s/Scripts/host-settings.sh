# The text of host-settings.awk.
helix_settings_program=${helix_settings_program?}

. k3s-units.sh

# `helix_settings SERVICE` prints `setting SERVICE KEY ORIGIN VALUE` for each setting that `HostSettings` reads.
helix_settings() (
  helix_service=$1
  set -- kind=unit - kind=config
  for file in /etc/rancher/k3s/config.yaml /etc/rancher/k3s/config.yaml.d/*; do
    case $file in *.[Yy][Aa][Mm][Ll] | *.[Yy][Mm][Ll]) [ ! -f "$file" ] || set -- "$@" "$file" ;; esac
  done
  helix_unit_command "$helix_service" 'K3S_CONFIG_FILE K3S_DATA_DIR K3S_DATASTORE_ENDPOINT' |
    LC_ALL=C awk -v unit="$helix_service.service" "$helix_settings_program" "$@" |
    while IFS=$(printf '\t') read -r key origin value; do
      case $key in
      config) usual=/etc/rancher/k3s/config.yaml ;;
      *) usual= ;;
      esac
      # shellcheck disable=SC3013  # dash and BusyBox have -ef.
      [ "${value%/}" = "$usual" ] || [ "$value" -ef "$usual" ] ||
        printf 'setting %s\t%s\t%s\t%s\n' "$helix_service" "$key" "$origin" "$value"
    done
)

# `helix_all_settings` prints the settings of every unit that may run k3s.
helix_all_settings() {
  [ -z "${helix_cached_settings+set}" ] || { printf '%s\n' "$helix_cached_settings"; return; }
  for helix_unit in $(helix_k3s_units); do helix_settings "$helix_unit" || :; done
}
