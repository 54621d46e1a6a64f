# `helix_apply FLAG…` applies what the caller's `helix_manifest` prints, for a dry run or for real.
#
# A change by a user's kubectl command is drift, which the plan shows and an apply reverts. A field that another
# program has set is a conflict, unless the caller sets `helix_force` to --force-conflicts.

# The field managers of kubectl's commands, separated by `|`.
helix_manual_managers=${helix_manual_managers?}

. kubectl.sh

helix_apply_once() {
  helix_manifest | helix_kubectl apply --server-side --field-manager=helix-infra "$@" -f -
}

# Prints the managers that the error in `helix_words` names.
helix_conflicts() {
  printf '%s\n' "$helix_words" | sed -n \
    -e 's/.*conflicts\{0,1\} with "kubectl" with subresource "scale".*/kubectl-scale/p' -e t \
    -e 's/.*conflicts\{0,1\} with "\([^"]*\)".*/\1/p'
}

helix_apply() {
  { helix_words=$(helix_apply_once ${helix_force:+"$helix_force"} "$@" 2>&1 >&3); } 3>&1 && {
    [ -z "$helix_words" ] || printf '%s\n' "$helix_words" >&2
    return 0
  }
  if [ -n "$(helix_conflicts)" ] && ! helix_conflicts | grep -vqxE "$helix_manual_managers"; then
    helix_apply_once --force-conflicts "$@"
  else
    printf '%s\n' "$helix_words" >&2
    return 1
  fi
}
