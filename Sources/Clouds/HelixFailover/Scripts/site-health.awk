# Evaluates the rows of site-health.sh for `subject`. These optional rows precede them:
#
#     namespace|NAME                  Only these namespaces are checked.
#     exempt|NAMESPACE/NAME           The workload is not checked.
#     excluded-claim|NAMESPACE/NAME   Workloads that mount the claim are not checked. `*` matches every claim.
#     before|TIME                     `baseline` prints the workloads that were unready at this time, in RFC 3339.
#
# It counts pods, because the status of a workload also counts those of nodes that no longer exist.

function add_workload(key, name) {
  if (!(key in names)) keys[++workloads] = key
  names[key] = name
}

function tidy(text) {
  gsub(/  +/, " ", text)
  gsub(/^ | $/, "", text)
  return text
}

function mounts_excluded_claim(prefix, claims,  list, i) {
  for (i = split(claims, list, " "); i > 0; i--)
    if (("*" in excluded) || ((prefix "/" list[i]) in excluded)) return 1
  return 0
}

function describe(key) {
  return key ": " (ready[key] + 0) " of " desired[key] " pods ready" (cause[key] == "" ? "" : "; " cause[key])
}

function check_nodes() {
  if (ready_nodes) return 0
  printf "no node is Ready\n%s", node_problems
  return 1
}

function check_dns(  i, key, problems) {
  for (i = 1; i <= workloads; i++) {
    key = keys[i]
    if (!is_dns[key] || !desired[key]) continue
    if (ready[key]) return 0
    problems = problems describe(key) "\n"
  }
  printf "%s", problems
  return problems != ""
}

# Replicas that fit on no node are listed but do not fail, because a target often has fewer nodes than the primary site.
function check_workloads(  i, key, has_failed) {
  for (i = 1; i <= workloads; i++) {
    key = keys[i]
    if ((names[key] in exempt) || lacks_data[key] || ready[key] + 0 >= desired[key] + 0) continue
    print describe(key)
    if (!ready[key] || failing[key] || !unscheduled[key]) has_failed = 1
  }
  return has_failed + 0
}

BEGIN { FS = "|" }

$1 == "namespace" { has_namespaces = 1; namespaces[$2] = 1 }
$1 == "exempt" { exempt[$2] = 1 }
$1 == "excluded-claim" { excluded[$2] = 1 }
$1 == "before" { before = $2 }
$1 == "confirming" { is_confirming = 1 }
$1 == "earlier-lease" { earlier_lease[$2] = $3 }
$1 == "lease" { lease[$2] = $3 }

$1 == "node" {
  exists[$2] = 1
  if ($3 == "True" && (!is_confirming || lease[$2] != earlier_lease[$2])) { is_ready[$2] = 1; ready_nodes++ }
  else node_problems = node_problems "node " $2 ": " ($3 == "True" || $4 == "" ? "its kubelet is not reporting" : $4) "\n"
}

($1 == "workload" || $1 == "pod") && has_namespaces && !($3 in namespaces) { next }

$1 == "workload" {
  key = $2 " " $3 "/" $4
  add_workload(key, $3 "/" $4)
  is_declared[key] = 1
  is_dns[key] = $5 == "kube-dns" || $5 == "coredns"
  desired[key] = $6 + 0
  cause[key] = $9
  if ($7 == "False" && $8 <= before) was_unready[key] = 1
}

# Pods that run to completion, and the placeholders of a restore, are not workloads.
$1 == "pod" && $8 == "Always" && $7 != "Succeeded" && $7 != "Failed" && $9 == "" && $5 != "helix-restore-skipped" {
  kind = $2 == "" || $2 == "Node" ? "Pod" : $2
  name = $3 "/" (kind == "Pod" ? $5 : $4)
  # A ReplicaSet is named after its Deployment and the hash of the template.
  parent = name
  if (kind == "ReplicaSet" && sub(/-[^-]*$/, "", parent) && is_declared["Deployment " parent]) {
    kind = "Deployment"
    name = parent
  }
  key = kind " " name
  add_workload(key, name)
  # The pods of the former site become unready after the restore, which updates the time only of those that were ready
  # (kubernetes pkg/controller/util/node, `MarkPodsNotReady`).
  if ($10 != "True" && ($11 == "" ? $12 : $11) <= before) was_unready[key] = 1
  if (mounts_excluded_claim($3, $13)) lacks_data[key] = 1
  if ($6 != "" && !exists[$6]) next
  # The pods of other controllers, such as a database operator, have no replica count to compare with.
  if (!is_declared[key]) desired[key]++
  if ($10 == "True" && is_ready[$6]) { ready[key]++; next }
  if (!failing[key])
    cause[key] = "pod " $5 ": " ($6 != "" && !is_ready[$6] ? "node " $6 " is not Ready" : $14 ~ /[^ ]/ ? tidy($14) : $7)
  if ($6 == "") unscheduled[key]++; else failing[key]++
}

END {
  if (subject == "nodes") exit check_nodes()
  if (subject == "dns") exit check_dns()
  if (subject == "workloads") exit check_workloads()
  for (n = 1; n <= workloads; n++) if (was_unready[keys[n]]) print names[keys[n]]
}
