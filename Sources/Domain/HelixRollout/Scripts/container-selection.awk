# Selects among the running containers that were created until the time `restored`, optionally within one `group`.
#
# The input is the state before the restart, the line `current`, and the current state. A state has these lines:
#
#     container POD-UID NAME ID IS-RUNNING CREATED GRACE NAMESPACE/POD
#     spec POD-UID GROUP main|sidecar NAME RESTART-POLICY PRESTOP-WORD…    (each word is `x` and hexadecimal bytes)
#     status POD-UID NAME READY RUNTIME://ID
#     fuse CGROUP
#
# `query` is one of:
#
#     main, sidecar   The arguments of `helix_stop_container` for the containers of that type.
#     kept            A message for each container that is not stopped.
#     unready         A message for each container that has no ready replacement.
#     unreplaced      A message for each container that still runs, or has no replacement.
#
# Readiness before the restart is ignored: it may come from the snapshot, or from a kubelet that has just started.

function digit(word, at) { return index("0123456789abcdef", substr(word, at, 1)) - 1 }

# Converts a hexadecimal word to the octal escapes of `printf %b`.
function escaped(word,    at, text) {
  for (at = 2; at < length(word); at += 2) text = text sprintf("\\0%03o", digit(word, at) * 16 + digit(word, at + 1))
  return "x" text
}

function reason_to_keep(id) {
  if ((pod[id] in group_of) && !((0, key[id]) in restarts)) return "the kubelet might not start it again"
  return index(fuse, id) ? "it serves a FUSE mount" : ""
}

function report(id,    own, is_expected) {
  own = key[id]
  is_expected = ((1, own) in restarts)
  if (query == ((own in type) ? type[own] : "main")) print id, grace[id] hook[own]
  else if (query == "unready" && is_expected && !is_new[ready[own]]) print title[id] " is not ready yet"
  else if (query == "unreplaced" && still_runs[id]) print title[id] " did not stop"
  else if (query == "unreplaced" && is_expected && !is_replaced[own]) print title[id] " did not start again"
}

BEGIN { now = 0 }
$1 == "current" { now = 1 }
$1 == "fuse" { fuse = fuse $0 }
$1 == "status" && now && $4 == "true" { sub(/^.*\//, "", $5); ready[$2 " " $3] = $5 }
$1 == "spec" && $3 != "none" && $6 == "Always" { restarts[now, $2 " " $5] = 1 }
$1 == "spec" && !now {
  group_of[$2] = $3
  type[$2 " " $5] = $4
  for (i = 7; i <= NF; i++) hook[$2 " " $5] = hook[$2 " " $5] " " escaped($i)
}
$1 == "container" && !now {
  pod[$4] = $2; key[$4] = $2 " " $3; grace[$4] = $7; title[$4] = "container " $3 " of pod " $8
  if ($5 && $6 + 0 <= restored + 0) old[++count] = $4
}
$1 == "container" && now {
  if ($4 in pod) still_runs[$4] = $5 + 0
  else is_new[$4] = is_replaced[$2 " " $3] = 1
}

END {
  for (i = 1; i <= count; i++) {
    id = old[i]
    reason = reason_to_keep(id)
    if (reason != "" && query == "kept") print title[id] " keeps running, because " reason
    # A pod that the API does not list is either static or newer than the snapshot.
    if (reason == "" && (group == "" || group == ((pod[id] in group_of) ? group_of[pod[id]] : "other"))) report(id)
  }
}
