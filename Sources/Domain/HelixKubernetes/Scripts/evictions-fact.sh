# Prints a `budget` line for each PodDisruptionBudget that allows no eviction, and a `pod` line for each pod in their
# namespaces. The last line is `answered`, or `silent` if the API does not return a list.
#
# Pods are listed only where a budget blocks, because there may be thousands.

. disruption-budgets.sh

helix_pod='pod{"\t"}{.metadata.namespace}{"\t"}{.metadata.name}{"\t"}{.spec.nodeName}{"\t"}{.status.phase}{"\t"}'
helix_pod=$helix_pod'{.metadata.ownerReferences[0].kind}{"\t"}{.metadata.labels}{"\t"}'
helix_pod=$helix_pod'{.status.conditions[?(@.type=="Ready")].status}{"\t"}{.metadata.deletionTimestamp}{"\n"}'
if helix_served && helix_budgets=$(helix_blocking_budgets); then
  printf '%s\n' "$helix_budgets" | awk '/./ { print "budget\t" $0 }'
  printf '%s\n' "$helix_budgets" | cut -f1 | sort -u | while read -r helix_space; do
    [ -n "$helix_space" ] || continue
    helix_kubectl get pods -n "$helix_space" -o jsonpath="{range .items[*]}$helix_pod{end}" || exit 1
  done && echo answered || echo silent
else echo silent; fi
