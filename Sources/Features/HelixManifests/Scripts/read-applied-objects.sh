# Prints the record of applied objects as `entry KEY VALUE`, `stale KEY OWNERSHIP` for each object that is no
# longer in the files, and `whole` at the end; or `unserved` if k3s does not run.
#
# `volume KEY NAMESPACE/CLAIM VOLUME POLICY` and `content KEY TYPE/NAME` list what a deletion would also affect.

# The keys of the objects in the files, separated by spaces.
wanted=${wanted?}

. kubectl.sh
. object-ownership.sh

# `helix_losses KEY APIVERSION KIND NAMESPACE NAME` prints those lines for a namespace or a claim.
helix_losses() {
  case "$2 $3" in
  "v1 Namespace")
    helix_claims=$5/
    helix_contents=$(helix_kubectl -n "$5" get statefulsets,deployments,daemonsets,cronjobs,secrets -o name) || return
    printf '%s\n' "$helix_contents" | awk -v key="$1" 'NF { print "content", key, $1 }' ;;
  "v1 PersistentVolumeClaim") helix_claims="$4/$5 " ;;
  *) return 0 ;;
  esac
  helix_row='{.spec.claimRef.namespace}/{.spec.claimRef.name} {.metadata.name} {.spec.persistentVolumeReclaimPolicy}'
  helix_volumes=$(helix_kubectl get persistentvolumes \
    -o jsonpath="{range .items[*]}$helix_row {.status.phase}{\"\\n\"}{end}") || return
  printf '%s\n' "$helix_volumes" | awk -v key="$1" -v claims="$helix_claims" '
    index($0, claims) == 1 && $4 != "Released" { print "volume", key, $1, $2, $3 }'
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
      [ "$helix_owner" != ours ] || helix_losses "$helix_key" "$@" || helix_owner=unknown
      printf 'stale %s %s\n' "$helix_key" "$helix_owner"
    done
  echo whole
fi
