# Deletes the complete Jobs of upgraded nodes, cordons those again that a user had cordoned, and removes the notes.

# Separated by spaces.
nodes=${nodes?}

set -e
. upgrade-nodes.sh # from the caller

helix_nodes=$(helix_kubectl get nodes \
  -o jsonpath='{range .items[*]}{.metadata.name}|{.metadata.annotations.helix\.infra/before-upgrade}{"\n"}{end}')
printf '%s\n' "$helix_nodes" | while IFS='|' read -r node before; do
  if helix_lists "$nodes" "$node"; then helix_restore_cordon "$node" "$before"; fi
done
