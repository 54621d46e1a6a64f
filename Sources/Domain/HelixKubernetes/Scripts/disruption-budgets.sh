# Shell functions that find the PodDisruptionBudgets that allow no eviction.

# Text in the selector of a budget that is ignored; see `DisruptionBudgets.longhornSelectorText`.
helix_lifted_budget=${helix_lifted_budget?}

. kubectl.sh

# `helix_blocking_budgets` prints `NAMESPACE NAME SELECTOR [allows-unready]` for each, separated by tabs. It fails if
# the API does not return the list.
#
# A budget without a selector covers no pod. One that allows no disruption still allows the eviction of an unready
# pod, if its policy is `AlwaysAllow` or if it has enough healthy pods (kubernetes/kubernetes
# pkg/registry/core/pod/storage/eviction.go).
helix_blocking_budgets() {
  helix_row='row{"\t"}{.status.disruptionsAllowed}{"\t"}{.metadata.namespace}{"\t"}{.metadata.name}{"\t"}'
  helix_row=$helix_row'{.spec.selector}{"\t"}{.spec.unhealthyPodEvictionPolicy}{"\t"}'
  helix_row=$helix_row'{.status.currentHealthy}{"\t"}{.status.desiredHealthy}{"\n"}'
  helix_kubectl get poddisruptionbudgets -A -o jsonpath='{range .items[*]}'"$helix_row"'{end}end{"\n"}' |
    awk -F '\t' -v lifted="$helix_lifted_budget" '
      $1 == "row" && $2 + 0 == 0 && $5 != "" && !index($5, lifted) {
        unready = $6 == "AlwaysAllow" || ($8 + 0 > 0 && $7 + 0 >= $8 + 0)
        print $3 "\t" $4 "\t" $5 (unready ? "\tallows-unready" : "")
      }
      $1 == "end" { end = 1 }
      END { exit !end }'
}

# `helix_report_blocking_budgets` lists them on stderr, after a drain that did not finish.
helix_report_blocking_budgets() {
  helix_blocking_budgets | awk 'NR == 1 { print "PodDisruptionBudgets that allow no eviction:" }
    { print "  " $1 "/" $2 }' >&2
}
