. kubectl.sh

# `helix_upgrades` prints `upgrading NODE` for each node with an unfinished job of system-upgrade-controller, which
# restarts k3s as soon as its image is pulled.
#
# It fails if the API does not list jobs; such a server is unhealthy.
helix_upgrades() {
  helix_job='job {.metadata.labels.upgrade\.cattle\.io/node} {.status.conditions[?(@.status=="True")].type}{"\n"}'
  helix_jobs=$(helix_kubectl_within 10 get jobs -A -l upgrade.cattle.io/node \
    -o jsonpath="{range .items[*]}$helix_job{end}" 2>/dev/null) || return 1
  printf '%s\n' "$helix_jobs" |
    awk '$1 == "job" && !/ (Complete|Failed)/ { print "upgrading", $2 }' | sort -u
}
