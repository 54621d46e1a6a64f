# `helix_kubeconfig NAME` reads a kubeconfig and prints a summary; NAME is the name of our entries.
#
#   value FINGERPRINT                        for each address, CA, certificate and key
#   ours                                     an entry has our name
#   entry-server URL, entry-ca FINGERPRINT   of the cluster entry with our name
#   namespace                                a context sets one
#   clusters COUNT
#
# The file cannot be returned and parsed as YAML, because facts must not contain its keys.

helix_kubeconfig_values=$(cat kubeconfig-values.awk)

# One of the two keyed hashes of `helix_fingerprint`, applied to every value with one process each. It consumes the first
# line as the key, so neither the key nor a value is ever an argument.
# shellcheck disable=SC2016  # An awk program.
helix_fingerprint_round='NR == 1 { key = $0; hash = "exec sha256sum"; next }
  /^(value|entry-ca) / { printf "%s ", $1; fflush(); printf "%s:%s", key, $2 | hash; close(hash); next }
  { print }'

helix_kubeconfig() {
  { printf '%s\n' "$HELIX_KEY" "$HELIX_KEY"; exec awk -v name="$1" "$helix_kubeconfig_values"; } |
    awk "$helix_fingerprint_round" | awk "$helix_fingerprint_round" | sed 's/  -$//'
}
