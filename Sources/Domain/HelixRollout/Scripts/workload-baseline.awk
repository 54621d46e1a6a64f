# Writes a baseline from the output of `helix_read_workloads`, which may follow an earlier baseline:
#
#     saved|SECONDS SINCE 1970
#     had|TYPE               a condition that was true
#     inherited|TYPE         a condition that an earlier, unverified change may have caused
#     had-flannel            the node used the flannel of k3s
#     ready|UID|NAME         a pod that must become ready again
#     active|UID|NAME        any other pod that has not finished; only its eviction counts
#
# Variables: `now`, and `recently`, the time in RFC 3339 since which an exit of a container indicates a crash loop.

function has_exited_recently(times,  list, i) {
  for (i = split(times, list, " "); i > 0; i--) if (list[i] >= recently) return 1
  return 0
}

BEGIN { FS = OFS = "|"; print "saved", now }

$1 == "saved" { has_earlier = 1 }
$1 == "had" { had[$2] = 1; print }
$1 == "flannel" || $1 == "had-flannel" { print "had-flannel" }
$1 == "ready" { was_ready[$2] = 1 }

$1 == "condition" && $3 == "True" && !($2 in had) { print (has_earlier ? "inherited" : "had"), $2 }

$1 == "pod" && $4 != "Succeeded" && $4 != "Failed" && $6 == "" && $8 == "" {
  is_ready = ($2 in was_ready) || ($5 == "True" && !has_exited_recently($7))
  print (is_ready ? "ready" : "active"), $2, $3
}
