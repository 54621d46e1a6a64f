# Prints rows of the objects that `ClusterObjects` parses; or `failed` and kubectl's error.

# The JSONPath template that prints the rows.
template=${template?}

. kubectl.sh # from the caller
. cilium-settings.sh # from the caller
# These rows serve only a check, so a failure must not block a move.
helix_list_cilium 2>/dev/null || :

list() {
  { errors=$(helix_kubectl "$@" 2>&1 >&3); } 3>&1 && return
  printf '\nfailed %.300s\n' "$(printf '%s\n' "$errors" | tail -n 1)"
  return 1
}

types=nodes,namespaces,persistentvolumes,persistentvolumeclaims,deployments.apps,statefulsets.apps,daemonsets.apps
types=$types,cronjobs.batch,jobs.batch,pods,services
velero=$(list get crd schedules.velero.io --ignore-not-found -o name) || { printf '%s\n' "$velero"; exit 1; }
if [ -n "$velero" ]; then
  for type in schedules backupstoragelocations backups podvolumebackups restores podvolumerestores; do
    types=$types,$type.velero.io
  done
fi
# The resources that each role may update; see `ClusterOperators`. Aggregated roles, such as `edit`, identify no operator.
# shellcheck disable=SC2016  # These are variables of the Go template.
list get clusterroles.rbac.authorization.k8s.io,roles.rbac.authorization.k8s.io -A -o go-template='
{{- range .items}}{{if not .aggregationRule}}role:{{.kind}}{{"\t"}}{{or .metadata.namespace ""}}{{"\t"}}
  {{- .metadata.name}}{{"\t"}}
  {{- range $rule := .rules}}{{$updates := false}}
    {{- range .verbs}}{{if eq . "update" "patch" "*"}}{{$updates = true}}{{end}}{{end}}
    {{- if $updates}}{{range $group := .apiGroups}}{{range $rule.resources}}{{$group}}/{{.}} {{end}}{{end}}{{end}}
  {{- end}}{{"\n"}}
{{- end}}{{end}}' || exit
types=$types,clusterrolebindings.rbac.authorization.k8s.io,rolebindings.rbac.authorization.k8s.io
types=$types,mutatingwebhookconfigurations,validatingwebhookconfigurations,endpointslices
list get "$types" -A -o jsonpath="$template"
