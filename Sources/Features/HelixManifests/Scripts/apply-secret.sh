# Applies the Secret on stdin, whose second line is its data, and verifies that the cluster has every entry.
#
# The values are only in variables, because other processes can read argv and files.

namespace=${namespace?}
name=${name?}
# What to do with an existing Secret: `replace` its values, or `keep` it.
existing=${existing?}
# The jsonpath of the phase record's entry that marks the Secret as handed over, or empty.
left_path=${left_path?}

. secret-kubectl.sh
. phase-record.sh

umask 077
manifest=$(cat)
if [ -n "$left_path" ]; then
  left=$(helix_read_record "$left_path")
  [ -z "$left" ] || exit 0
fi
live=$(helix_kubectl -n "$namespace" get secret "$name" --ignore-not-found -o name)
# In a `once` phase, an existing Secret may belong to another manager.
if [ "$existing" = keep ] && [ -n "$live" ]; then exit 0; fi
# The annotation is removed first. Otherwise kubectl adopts the fields of the annotation's owner, and deletes those
# that are not in the manifest.
[ -z "$live" ] ||
  helix_kubectl -n "$namespace" annotate secret "$name" kubectl.kubernetes.io/last-applied-configuration- >/dev/null

printf '%s\n' "$manifest" | helix_kubectl apply --server-side --force-conflicts \
  --field-manager=helix-infra -f - >/dev/null
wanted=$(printf '%s\n' "$manifest" | sed -n '2s/^{\(.*\)}$/\1/p')
live=$(helix_kubectl -n "$namespace" get secret "$name" -o jsonpath='{.data}')
live=${live#\{}
live=${live%\}}
set -f
IFS=,
for entry in $wanted; do
  case ",$live," in
  *",$entry,"*) ;;
  *) key=${entry#\"}; echo "key ${key%%\"*} of the Secret does not have the applied value" >&2; exit 1 ;;
  esac
done
