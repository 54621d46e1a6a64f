# Reads the baseline of the packaged components, followed by the rows of packaged-components.sh. A baseline has:
#
#     was|COMPONENT|complete             The workload was rolled out.
#     was|COMPONENT|degraded             At least one replica was available.
#     installed|CHART|GENERATION|JOB UID A chart of Traefik whose Job and release had not failed.
#
# If `action` is `record`, it prints the new baseline, which keeps what an earlier one requires. Otherwise it prints the
# problems, and exits with 1 if a component is not available, or with 4 if k3s has only not applied a change yet.

function has_recovered(name) { return state[name] == "complete" || (was[name] == "degraded" && state[name] == "degraded") }

function is_installing(chart) { return (chart in job) && !has_succeeded[chart] && !lacks_chart }

# With helm-controller v0.17.0 to v0.17.3, the Job of a failed upgrade completes; see `ChartRollout`.
function is_undeployed(chart) { return (chart in release) && release[chart] != "deployed" && !lacks_chart }

function record_component(name) {
  if (!(name in was) && (available[name] || is_unreadable))
    was[name] = is_unreadable || state[name] == "complete" ? "complete" : "degraded"
  if (name in was) print "was", name, was[name]
}

function record_chart(chart) {
  if ((chart in old_generation) || ((chart in generation) && !is_installing(chart) && !is_undeployed(chart)))
    print "installed", chart, generation[chart], job[chart]
}

# Prints a problem, and up to two pods of the object that are not ready.
function fail(name, problem,  i, shown) {
  has_failed = 1
  print "kube-system/" name " " problem
  for (i = 1; i <= pods && shown < 2; i++)
    if (pod[i] ~ "^" name "(-[a-z0-9]+)?-[a-z0-9]+$" && !is_shown[i]++) {
      print "  pod kube-system/" pod[i] cause[i]
      shown++
    }
}

function check_component(name) {
  if (!(name in was)) return
  # k3s updates the checksum after it has applied the file (pkg/deploy/controller.go, `deploy`).
  if (applied[addon[name]] != checksum[name]) unapplied = unapplied "k3s has not applied this server's manifest of " name "\n"
  if (!(name in desired)) fail(name, "does not exist")
  else if (!has_recovered(name))
    fail(name, "is not available: " desired[name] " desired, " updated[name] " updated, " total[name] " total, " \
      available[name] " available" (rejection[name] == "" ? "" : "; " rejection[name]))
}

# A changed HelmChart gets a new Job (k3s-io/helm-controller pkg/controllers/chart/chart.go, `ErrReplace`).
function check_chart(chart) {
  if (!(chart in old_generation)) return
  if (is_installing(chart)) fail("helm-install-" chart, "has not completed")
  else if (is_undeployed(chart)) fail("helm-install-" chart, "has completed, but the Helm release is " release[chart])
  else if (generation[chart] != old_generation[chart] && (job[chart] == "" || job[chart] == old_job[chart]))
    unapplied = unapplied "k3s has not started a Job for the changed HelmChart " chart "\n"
}

BEGIN { FS = OFS = "|" }

$1 == "was" { was[$2] = $3 }
$1 == "installed" { old_generation[$2] = $3; old_job[$2] = $4 }

$1 == "unreadable" { is_unreadable = 1 }
$1 == "lacks-chart" { lacks_chart = 1 }
$1 == "manifest" { enabled[++components] = $2; addon[$2] = $3; checksum[$2] = $4 }
$1 == "addon" { applied[$2] = $3 }
$1 == "chart" { generation[$2] = $3 }
$1 == "job" && sub(/^helm-install-/, "", $2) { job[$2] = $3; has_succeeded[$2] = $4 + 0 }
$1 == "release" && $3 + 0 > revision[$2] + 0 { revision[$2] = $3; release[$2] = $4 }

$1 == "workload" {
  state[$2] = $3; desired[$2] = $4; updated[$2] = $5; total[$2] = $6; available[$2] = $7 + 0; rejection[$2] = $8
}

$1 == "pod" && $4 != "Succeeded" && $5 != "True" && $6 == "" {
  pod[++pods] = $2
  cause[pods] = ($3 == "" ? "" : " on " $3) ": " ($8 ~ /[^ ]/ ? $8 : $7 != "" ? $7 : $4)
  gsub(/  +/, " ", cause[pods])
  sub(/ $/, "", cause[pods])
}

END {
  for (n = 1; n <= components; n++) if (action == "record") record_component(enabled[n]); else check_component(enabled[n])
  if (("traefik" in was) && ("traefik" in addon))
    for (n = split("traefik traefik-crd", charts, " "); n > 0; n--)
      if (action == "record") record_chart(charts[n]); else check_chart(charts[n])
  printf "%s", unapplied
  exit has_failed ? 1 : unapplied != "" ? 4 : 0
}
