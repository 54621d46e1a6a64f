# Applies the Secret on stdin, whose second line is its data, and verifies that the cluster has every entry.
#
# The values are only in variables, because other processes can read argv and files.

namespace=${namespace?}
name=${name?}

. kubectl.sh

umask 077
manifest=$(cat)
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
