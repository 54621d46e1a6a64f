# Succeeds if a running pod mounts each claim. Prints the first claim that has none.

# The claims, as `NAMESPACE/NAME` separated by spaces.
claims=${claims?}

. kubectl.sh # from the caller
row='{.metadata.namespace} {.spec.volumes[*].persistentVolumeClaim.claimName}{"\n"}'
pods=$(helix_kubectl get pods -A --field-selector status.phase=Running -o jsonpath="{range .items[*]}$row{end}") || exit
mounted=$(printf '%s\n' "$pods" | awk '{ for (i = 2; i <= NF; i++) printf " %s/%s ", $1, $i }')
for claim in $claims; do
  case $mounted in *" $claim "*) ;; *) echo "no running pod mounts $claim" && exit 1 ;; esac
done
