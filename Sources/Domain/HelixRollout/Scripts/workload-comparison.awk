# Reads a baseline, the output of `helix_read_workloads`, and `log|LINE` for lines of the kubelet's log. It prints at
# most five lines and exits with the status that `helix_compare_workloads` documents.
#
# Variables: `node` and `scope`.

function add(list, name) {
  if (++count[list] <= 5) names[list] = names[list] (count[list] > 1 ? ", " : "") name
}

function listed(list) { return names[list] (count[list] > 5 ? " and " (count[list] - 5) " more" : "") }

# Returns the value of `key="value"` in a line of the log.
function logged(key) {
  return match($0, " " key "=\"[^\"]*") ? substr($0, RSTART + length(key) + 3, RLENGTH - length(key) - 3) : ""
}

# The kubelet gives a pod a reason when it evicts it, or rejects it after a restart, as with `OutOfpods`. The other
# reasons are those of `activeDeadlineSeconds`, a node shutdown and the node controller. An eviction through the API
# and a preemption by the scheduler delete the pod and set no reason.
function note_eviction(name, reason, message) {
  if (reason == "" || reason ~ /^(DeadlineExceeded|Terminated|NodeShutdown|NodeLost)$/) return
  # Any restart rejects a pod whose node has lost a label since it was scheduled, or whose device plugin has not
  # registered again yet (kubernetes pkg/kubelet/lifecycle/predicate.go and pkg/kubelet/cm/devicemanager/manager.go).
  if (reason == "NodeAffinity" || (reason == "UnexpectedAdmissionError" && message ~ /device/)) return
  # A node that was under pressure was already evicting pods.
  if ((reason == "Evicted" && had_pressure) || (name in evicted)) return
  evicted[name] = 1
  add("evicted", name)
  if (cause == "") cause = reason (message == "" ? "" : ": " message)
}

BEGIN { FS = "|" }

$1 == "had" { had[$2] = 1; if ($2 ~ /^(Memory|Disk|PID)Pressure$/) had_pressure = 1 }
$1 == "had-flannel" { had_flannel = 1 }
$1 == "flannel" { has_flannel = 1 }
$1 == "inherited" { inherited[$2] = 1 }
($1 == "ready" || $1 == "active") && scope == "all" { before[$2] = $1; known[$3] = 1 }

$1 == "condition" && $2 == "Ready" { readiness = $3 }

# A network plugin may set its condition while it restarts. Pressure from before the restart remains in the API until
# the new kubelet reports.
$1 == "condition" && $2 ~ /^((Memory|Disk|PID)Pressure|NetworkUnavailable)$/ && $3 == "True" && !($2 in had) {
  add("conditions", $2)
  if ($2 != "NetworkUnavailable" && !($2 in inherited) && scope == "all") has_pressure = 1
}

$1 == "pod" && ($2 in before) {
  note_eviction($3, $8, $9)
  if (before[$2] == "ready" && $5 != "True" && $4 != "Succeeded" && $4 != "Failed" && $6 == "" && !($3 in evicted))
    add("unready", $3)
}

$1 == "log" && (logged("pod") in known) {
  note_eviction(logged("pod"), /"Pod admission denied"/ ? logged("reason") : "Evicted", logged("message"))
}

END {
  # A node that leaves flannel is not ready until the user has installed another plugin.
  must_be_ready = ("Ready" in had) && (has_flannel || !had_flannel)
  is_down = readiness == "Unknown" || (readiness == "False" && must_be_ready)
  if (is_down) print node " is no longer Ready" (readiness == "Unknown" ? ": its kubelet has stopped reporting" : "")
  if (count["conditions"]) print "new condition on " node ": " listed("conditions")
  if (count["evicted"]) print "pods that the kubelet evicted: " listed("evicted") "\n  " cause
  if (count["unready"]) print "pods that are no longer ready: " listed("unready")
  exit (has_pressure || count["evicted"]) ? 1 : is_down ? 5 : (count["conditions"] || count["unready"]) ? 2 : 0
}
