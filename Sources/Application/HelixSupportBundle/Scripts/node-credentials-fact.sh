# Prints everything on a node that may contain a credential of k3s, for `SupportFacts.credentials`. The output is
# secret. The last line is `end`.
#
# secret VALUE       a credential
# export NAME=VALUE  a variable of a k3s unit
# text LINE          a line to search for credentials
# yaml               the start of a YAML file, whose lines follow after `| `

. data-dir.sh
. raw-text.sh

# `helix_lines WORD FILE…` prints each line of the files that exist after the word, and fails if one is unreadable.
helix_lines() {
  helix_word=$1
  shift
  for helix_file; do
    [ ! -f "$helix_file" ] || awk -v word="$helix_word" '{ print word, $0 }' <"$helix_file" || return
  done
}

helix_yaml() {
  for helix_document; do
    echo yaml
    helix_lines '|' "$helix_document" || return
  done
}

helix_service_settings() {
  helix_files=$(systemctl show -p EnvironmentFiles "$1.service" |
    sed -n 's/^EnvironmentFiles*=\(.*\) (ignore_errors=.*/\1/p')
  # The files also have the values that are overridden or commented out.
  # shellcheck disable=SC2086  # Paths with blanks are not supported.
  helix_raw=$(systemctl cat "$1.service" | sed 's/^/text /' && helix_lines text $helix_files) || return
  printf '%s\n' "$helix_raw"
  helix_records "$1" | helix_raw settings
  helix_unit_records "$1" | awk -F '\t' '{ print ($1 == "variable" ? "export " : "text ") $3 $5 }'
  # The running process has the variables from before the last edit.
  helix_pid=$(systemctl show -p MainPID "$1.service" | cut -d= -f2)
  [ ! -r "/proc/${helix_pid:-0}/environ" ] || tr '\0' '\n' <"/proc/$helix_pid/environ" | sed 's/^/text /'
}

# The patterns include staged files and backups.
helix_settings=$(
  helix_yaml /etc/rancher/k3s/config.y* /etc/rancher/k3s/config.yaml.d/* /etc/rancher/k3s/config.yaml.d/.* \
    /etc/rancher/k3s/registries.y* || exit
  for helix_unit in $(helix_k3s_units); do helix_service_settings "$helix_unit" || exit; done
) || exit
printf '%s\n' "$helix_settings"

# `helix_paths PATTERN` prints the paths that follow the settings whose names match.
helix_paths() {
  printf '%s\n' "$helix_settings" | grep -aoiE "($1)[ =:\"']+/[^ \"']+" | sed 's|^[^/]*||' | sort -u
}

# shellcheck disable=SC2046  # The paths contain no blanks.
{
  helix_yaml $(helix_paths 'private-registry|--config|K3S_CONFIG_FILE') &&
    helix_lines secret $(helix_paths '(token|vpn.auth).file') /etc/rancher/k3s/token* /etc/rancher/node/password \
      /var/lib/helix-infra/k3s-tokens "$helix_data"/server/*token "$helix_data/server/cred/ipsec.psk" &&
    helix_lines text "$helix_data/server/cred/encryption-config.json"
} || exit
# The secret files of `k3s.files` may have values that are no longer stored; see `FileMarker`. A line that is not a YAML
# entry is a credential as a whole.
for helix_marker in /var/lib/helix-infra/k3s-files/*.path*; do
  [ -f "$helix_marker" ] || continue
  read -r helix_secrecy helix_path <"$helix_marker" || exit
  [ "$helix_secrecy" != public ] || continue
  set -- "$helix_path" "$helix_path.next" "$helix_path.old"
  helix_yaml "$@" || exit
  helix_lines secret "$@" | sed '/: /d; /:$/d; /^secret *- /d'
done
# Each row starts with a password (k3s pkg/passwd/passwd.go).
helix_lines secret "$helix_data/server/cred/passwd" | cut -d, -f1
echo end
