# Applies many manifests with one kubectl call. If it fails, apply-object.sh runs for each of them.
#
# Each line of stdin has an object's key in the records, a tab, and its manifest.

# --force-conflicts, or empty.
helix_force=${helix_force?}
# Whether the plan could not read the objects, because no server was running.
is_unknown=${is_unknown?}

. kubectl.sh
. phase-record.sh
. server-side-apply.sh

helix_input=$(cat)
helix_manifest() { printf '%s\n' "$helix_input" | cut -f 2; }

# An object that was handed over, or that has the annotation of client-side apply, needs apply-object.sh.
if "$is_unknown"; then
  helix_recorded=$(helix_read_record '{.data}')
  for helix_key in $(printf '%s\n' "$helix_input" | cut -f 1); do
    case $helix_recorded in *":\"$helix_key\""*) exit 1 ;; esac
  done
  helix_annotations=$(helix_manifest | helix_kubectl get --ignore-not-found -f - \
    -o jsonpath='{.items[*].metadata.annotations}')
  case $helix_annotations in *'"kubectl.kubernetes.io/last-applied-configuration":'*) exit 1 ;; esac
fi
# `helix_apply` would force all objects because of a conflict in one. query-objects.sh explains --validate=false.
helix_apply_once --validate=false ${helix_force:+"$helix_force"}
