# Prints what k3s deletes when this server starts with a new entry of `disable`; `ComponentObjects` reads it.
#
#   manifest                  the server has a manifest that the entry selects
#   object KIND NAME          an object of such a manifest
#   claim NAME                a claim in a Namespace or a Helm release among those objects
#   crd NAME COUNT POLICY     a CRD among those objects or in such a release, and the number of objects of its type
#   no-addon                  the API has no Addon for such a manifest, so its objects are unknown
#   complete                  the API has answered every request

. component-manifests.sh # from the caller
. kubectl.sh

# `helix_list FIELDS ARGUMENT…` prints the fields of each object, separated by `|`. It fails unless it gets a list.
helix_list() (
  row=$(printf '%s' "$1" | sed 's/ /}|{/g')
  shift
  rows=$(helix_kubectl_within 20 --request-timeout=20s get "$@" -A \
    -o jsonpath="{.kind}{\"\\n\"}{range .items[*]}{$row}{\"\\n\"}{end}") || exit
  printf '%s\n' "$rows" | awk 'NR == 1 && !/List$/ { exit 1 } NR > 1'
)

# k3s applies each manifest with an Addon as its owner, and records the types in the Addon. It deletes the objects of
# those types that have this owner (pkg/deploy/controller.go, `delete`). The status is 3 if an Addon is missing.
helix_list_manifest_objects() (
  addons=$(helix_list '.metadata.name .metadata.annotations.addon\.k3s\.cattle\.io/gvks' addons.k3s.cattle.io) || exit
  owner='.metadata.annotations.objectset\.rio\.cattle\.io/owner'
  selected=$(printf '%s\n' "$helix_files" | while IFS= read -r file; do
    name=${file##*/}
    # k3s has never applied a manifest that was skipped from the start.
    printf '%s\n' "$addons" | awk -F '|' -v name="${name%%.*}" '$1 == name && $2 { print; found = 1 } END { exit !found }' ||
      [ -z "$file" ] || [ -e "$file.skip" ] || exit 3
  done) || exit
  [ -n "$selected" ] || exit 0
  # `apps/v1, Kind=Deployment` becomes `Deployment.v1.apps`.
  types=$(printf '%s\n' "$selected" | cut -d '|' -f 2 | tr ';' '\n' |
    sed 's|\(.*\)/\(.*\), Kind=\(.*\)|\3.\2.\1|' | sort -u | tr '\n' ,)
  rows=$(helix_list "$helix_fields $owner-name $owner-gvk" "${types%,}" -l objectset.rio.cattle.io/hash) || exit
  printf '%s\n' "$selected" "$rows" | awk -F '|' 'NF == 2 { addon[$1] } $5 in addon && $6 ~ /Kind=Addon$/'
)

# ServiceLB has no manifest (pkg/cloudprovider/servicelb.go, `deleteAllDaemonsets`).
helix_list_objects() {
  if [ "$helix_component" = servicelb ]
  then helix_list "$helix_fields" daemonsets.apps -l svccontroller.k3s.cattle.io/nodeselector
  else helix_list_manifest_objects; fi
}

# Prints `KIND|NAMESPACE|NAME|POLICY|TYPE|GROUP` for each CRD and claim that is deleted with the objects.
#
# helm-controller uninstalls the release of a deleted HelmChart. The release has the chart's name, and Helm annotates
# its objects (helm pkg/action/validate.go).
helix_list_contents() (
  helm='.metadata.annotations.meta\.helm\.sh/release'
  fields='.kind .metadata.namespace .metadata.name .metadata.annotations.helm\.sh/resource-policy'
  rows=$(helix_list "$fields .spec.names.kind .spec.group $helm-namespace $helm-name" crd,pvc) || exit
  printf '%s\n' "$helix_objects" - "$rows" | awk -F '|' -v OFS='|' '
    $0 == "-" { listed = 1 }
    !listed { deleted[$1, $2, $3]; if ($1 == "HelmChart") release[$4 ? $4 : $2, $3]; next }
    ($1, $2, $3) in deleted || ("Namespace", "", $2) in deleted { $4 = "" ; print; next }
    ($7, $8) in release'
)

helix_fields='.kind .metadata.namespace .metadata.name .spec.targetNamespace'
helix_files=$(helix_component_manifests -L)
[ -z "$helix_files" ] || echo manifest
helix_served || exit 0
helix_objects=$(helix_list_objects) || { [ $? != 3 ] || echo no-addon; exit 0; }
helix_contents='' helix_instances=''
if printf '%s\n' "$helix_objects" | grep -Eq '^(HelmChart|Namespace|CustomResourceDefinition|PersistentVolumeClaim)[|]'; then
  helix_contents=$(helix_list_contents) || exit 0
fi
helix_types=$(printf '%s\n' "$helix_contents" | awk -F '|' '$5 { printf "%s%s", n++ ? "," : "", $3 }')
[ -z "$helix_types" ] || helix_instances=$(helix_list '.kind .apiVersion' "$helix_types") || exit 0

printf '%s\n' "$helix_objects" | awk -F '|' 'NF { print "object", $1, ($2 ? $2 "/" : "") $3 }'
printf '%s\n' "$helix_instances" "$helix_contents" | awk -F '|' '
  NF == 2 { sub("/.*", "", $2); count[$1, $2]++ }
  NF > 2 && $5 { print "crd", $3, count[$5, $6] + 0, ($4 == "keep" ? "keep" : "delete") }
  NF > 2 && !$5 && $4 != "keep" { print "claim", $2 "/" $3 }'
echo complete
