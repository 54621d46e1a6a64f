# Prints the progress of an object's rollout, and succeeds when it is complete.

# Whether a failure also ends the wait; verify-object-rollout.sh then reports it.
ends_on_failure=${ends_on_failure?}
# For a chart, the arguments of `helix_chart`.
set -- "$@"

. read-rollout.sh # from the caller

helix_progress "$check" "$name"
{ "$ends_on_failure" && helix_has_failed "$check"; } || helix_is_ready "$check"
