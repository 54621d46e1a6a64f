# Prints the record of applied objects as `entry KEY VALUE`, `stale KEY OWNERSHIP` for each object that is no
# longer in the files, and `whole` at the end; or `unserved` if k3s does not run.

# The keys of the objects in the files, separated by spaces.
wanted=${wanted?}

. kubectl.sh
. object-ownership.sh

if ! helix_served; then
  echo unserved
elif helix_data=$(helix_kubectl -n kube-system get configmap helix-infra-manifests --ignore-not-found \
  -o jsonpath='{.data}')
then
  # A map in kubectl's jsonpath is compact JSON, and neither keys nor values contain quotes or commas.
  printf '%s\n' "$helix_data" | tr ',' '\n' | sed -n 's/^{*"\([^"]*\)":"\([^"]*\)"}*$/\1 \2/p' |
    while read -r helix_key helix_value; do
      printf 'entry %s %s\n' "$helix_key" "$helix_value"
      case " $wanted " in *" $helix_key "*) continue ;; esac
      # shellcheck disable=SC2086  # The value is four words.
      printf 'stale %s %s\n' "$helix_key" "$(helix_ownership $helix_value)"
    done
  echo whole
fi
