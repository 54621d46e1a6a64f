# Fails if a node has a bound volume that the plan did not name.
#
# A machine accepts new claims until it is drained, which can be long after the plan.

node=${node?}
# The names of the volumes in the plan, separated by spaces.
planned=${planned?}

. kubectl.sh

terms='.spec.nodeAffinity.required.nodeSelectorTerms[*]'
row='{.kind}|{.metadata.namespace}|{.metadata.name}|{.metadata.ownerReferences[*].kind}|{.status.phase}|'
row="$row{.spec.claimRef.namespace}/{.spec.claimRef.name}|"
row="$row{$terms.matchExpressions[*].values[*]} {$terms.matchFields[*].values[*]}"
rows=$(helix_kubectl get persistentvolumeclaims,persistentvolumes -A \
  -o jsonpath="{range .items[*]}$row{\"\\n\"}{end}") || exit
# The claim of a generic ephemeral volume belongs to its pod, and is deleted with it.
claims=$(printf '%s\n' "$rows" | awk -F '|' -v node="$node" -v planned=" $planned " '
  $1 == "PersistentVolumeClaim" && $4 != "Pod" { persistent[$2 "/" $3] = 1 }
  $1 == "PersistentVolume" && $5 == "Bound" && $6 in persistent &&
    index(" " $7 " ", " " node " ") && !index(planned, " " $3 " ") { printf " %s", $6 }') || exit
[ -z "$claims" ] || {
  echo "$node was not deleted, because it has the data of claims that the plan did not name:$claims" >&2
  exit 1
}
