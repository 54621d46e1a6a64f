# Prints a row for each pod that the selectors of a webhook match.

# A line of `NAMESPACE-SELECTOR|POD-SELECTOR` for each webhook.
selectors=${selectors?}
# The JSONPath template of the rows, whose second field is the namespace.
template=${template?}

. kubectl.sh
rows=$(printf '%s\n' "$selectors" | while IFS='|' read -r namespace_selector pod_selector; do
  namespaces=$(helix_kubectl get namespaces -l "$namespace_selector" -o jsonpath='{.items[*].metadata.name}' </dev/null) || exit
  pods=$(helix_kubectl get pods -A -l "$pod_selector" -o jsonpath="$template" </dev/null) || exit
  printf '%s\n' "$pods" | awk -F '\t' -v selected=" $namespaces " 'index(selected, " " $2 " ")'
done) || exit
printf '%s\n' "$rows" | LC_ALL=C sort -u
