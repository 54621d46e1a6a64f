# `helix_kubeconfig NAME` reads a kubeconfig and prints a summary; NAME is the name of our entries.
#
#   value FINGERPRINT                        for each address, CA, certificate and key
#   ours                                     an entry has our name
#   entry-server URL, entry-ca FINGERPRINT   of the cluster entry with our name
#   namespace                                a context sets one
#   clusters COUNT
#
# The file cannot be returned and parsed as YAML, because facts must not contain its keys.

# The text of kubeconfig-values.awk.
helix_kubeconfig_values=${helix_kubeconfig_values?}

helix_kubeconfig() {
  tr -d "\"'\r" | awk -v name="$1" "$helix_kubeconfig_values" |
    while read -r helix_key helix_value; do
      case $helix_key in
      value | entry-ca) helix_value=$(printf '%s' "$helix_value" | helix_fingerprint) ;;
      esac
      printf '%s\n' "$helix_key${helix_value:+ }$helix_value"
    done
}
