# Prints `unknown NAME [SIMILAR-NAME]` for each flag that is not in the program that k3s has unpacked, and then `end`.
#
# Flags that k3s already runs with are not looked up, because the program is large. Some flags are registered with
# underscores and accepted with hyphens (k8s.io/component-base/cli/flag, `WordSepNormalizeFunc`).
: inline

# The names of the flags.
set -- "$@"

. data-dir.sh

# Prints the longest text in the program that is one edit away from a name.
helix_near() {
  awk -v name="$1" 'BEGIN { for (i = 0; i <= length(name); i++) {
      head = substr(name, 1, i); tail = substr(name, i + 1)
      print head "[a-z0-9-]?" substr(tail, 2)
      print head substr(tail, 2, 1) substr(tail, 1, 1) substr(tail, 3)
      if (i) print head "[a-z0-9-]" tail
    } }' | grep -aoE -f - "$helix_program" | grep -vxE "$1|-.*|.*-" |
    awk 'length($0) > length(best) { best = $0 } END { print best }'
}
# Go stores its strings without separators, so a name is rejected only if each occurrence is certain to be part of
# another one: it is between two hyphens, or it is one of several that continue with the same plural `s`.
helix_has_flag() {
  grep -aoE "$1s?|-$1-|$(echo "$1" | tr - _)" "$helix_program" |
    awk -v plural="$1s" '$0 == plural { n++; next } !/^-/ { n = 1; exit } END { exit n != 1 }'
}
helix_found=$(grep -so '[^a-z-]\(--\)*[a-z0-9][a-z0-9_.-]*+*=' /etc/rancher/k3s/config.yaml) || :
for helix_name in "$@"; do
  case $helix_found in *[!a-z-]"$helix_name"[+=]* | *--"$helix_name"[+=]*) continue ;; esac
  # Prefer the running program: after a rollback, `current` links to the newer one (k3s cmd/k3s/main.go, `extract`).
  helix_program=$(readlink -e /proc/*/exe "$helix_data/data/current/bin/k3s" | grep -m 1 '/data/.*/bin/k3s$') || break
  helix_has_flag "$helix_name" || echo "unknown $helix_name $(helix_near "$helix_name")"
done
echo end
