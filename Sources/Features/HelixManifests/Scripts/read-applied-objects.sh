# Prints the record of applied objects as `entry KEY VALUE`, `stale KEY OWNERSHIP` for each object that is no
# longer in the files, and `whole` at the end; or `unserved` if k3s does not run.
#
# `content KEY TYPE/NAME` and the output of `helix_list_volumes` show what a deletion would also affect.

# The keys of the objects in the files, separated by spaces.
wanted=${wanted?}

. kubectl.sh
. object-ownership.sh
. volume-list.sh

# `helix_contents KEY APIVERSION KIND NAMESPACE NAME` prints the `content` lines of a namespace.
helix_contents() {
  [ "$2 $3" = "v1 Namespace" ] || return 0
  helix_names=$(helix_kubectl -n "$5" get statefulsets,deployments,daemonsets,cronjobs,secrets -o name) || return
  printf '%s\n' "$helix_names" | awk -v key="$1" 'NF { print "content", key, $1 }'
}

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
      set -- $helix_value
      helix_owner=$(helix_ownership "$@")
      if [ "$helix_owner" = ours ]; then
        helix_contents "$helix_key" "$@" || helix_owner=unknown
        [ -n "${helix_listed:-}" ] || helix_list_volumes || helix_owner=unknown
        helix_listed=true
      fi
      printf 'stale %s %s\n' "$helix_key" "$helix_owner"
    done
  echo whole
fi
