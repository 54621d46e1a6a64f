# Applies the manifest on stdin. The preparations keep the apply from changing more than the plan shows.

# --force-conflicts, or empty.
helix_force=${helix_force?}
# The jsonpath of the phase record's entry that marks the object as handed over; empty if the plan has read it.
left_path=${left_path?}
# What to do about an object that exists; see `ClusterObject.Preparation`.
preparation=${preparation?}
# The merge patch of a `StrategySwitch`, or empty.
strategy_patch=${strategy_patch?}
# The merge patch that records the completion of an `ExpiringJob`, or empty.
completion_patch=${completion_patch?}

. kubectl.sh
. object.sh # from the caller
. phase-record.sh
. server-side-apply.sh

helix_input=$(cat)
helix_manifest() { printf '%s\n' "$helix_input"; }

# The annotation of client-side apply must be removed before the apply. Otherwise kubectl transfers all fields of
# its owner to helix-infra and applies a second time, which deletes those that the manifest omits. A dry run does
# not show that (kubernetes/kubectl pkg/cmd/apply/apply.go, `migrateToSSAIfNecessary`).
helix_remove_annotation() { helix_on_object annotate kubectl.kubernetes.io/last-applied-configuration-; }

if [ -n "$left_path" ]; then
  left=$(helix_read_record "$left_path") || exit
  [ -z "$left" ] || exit 0
fi
case $preparation in
skipIfExists) if helix_object_exists; then exit 0; fi ;;
removeAnnotationIfExists) if helix_object_exists; then helix_remove_annotation; fi ;;
removeAnnotation) helix_remove_annotation ;;
esac
[ -z "$strategy_patch" ] || helix_on_object patch --type=merge -p "$strategy_patch"
[ -z "$completion_patch" ] || helix_write_record "$completion_patch"
# shellcheck disable=SC2119  # Only dry runs pass flags.
helix_apply
