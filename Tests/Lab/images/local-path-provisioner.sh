#!/bin/sh
# Entry point of rancher/local-path-provisioner, with the configuration of k3s's manifests/local-storage.yaml.
# The rules come from rancher/local-path-provisioner's provisioner.go and from controller.go of the
# sig-storage-lib-external-provisioner that it vendors. The tag selects the one rule that differs between versions.
# shellcheck disable=SC2016  # the helper pod and kubectl's templates have variables of their own
set -u

STORAGE=/var/lib/rancher/k3s/storage
PROVISIONER=rancher.io/local-path
SELECTED_NODE=volume.kubernetes.io/selected-node

is_at_least() { [ "${IMAGE_TAG#v0.0.}" -ge "$1" ]; }
is_absent() { found=$(kubectl get "$@" --ignore-not-found -o name) && [ -z "$found" ]; }
refuse() { echo "$*" >&2 && exit 1; }

# run_helper NAME NODE DIRECTORY SCRIPT (createHelperPod). The pod names its node, so it needs no scheduler.
run_helper() {
  kubectl create -f - <<END
apiVersion: v1
kind: Pod
metadata: { name: helper-pod-$1, namespace: kube-system }
spec:
  nodeName: "$2"
  restartPolicy: Never
  tolerations: [{ operator: Exists }]
  volumes: [{ name: data, hostPath: { path: "${3%/*}", type: DirectoryOrCreate } }]
  containers:
    - name: helper-pod
      image: busybox:1
      command: [sh, -euc, '$4', sh, "$3"]
      volumeMounts: [{ name: data, mountPath: "${3%/*}" }]
END
  deadline=$(($(date +%s) + 120))
  while phase=$(kubectl -n kube-system get pod "helper-pod-$1" -o 'jsonpath={.status.phase}') &&
    [ "$phase" != Succeeded ] && [ "$(date +%s)" -lt "$deadline" ]; do
    sleep 1
  done
  kubectl -n kube-system delete pod "helper-pod-$1" --wait=false --ignore-not-found
  [ "$phase" = Succeeded ]
}

# provision VOLUME NAMESPACE CLAIM CLASS NODE SIZE ACCESS-MODES TYPE SELECTOR (provisionClaimOperation, provisionFor)
provision() {
  is_absent pv "$1" || return
  # A claim whose node is gone stays Pending. Later versions try to remove the annotation, which k3s's role forbids.
  hostname=$(kubectl get node "$5" -o 'jsonpath={.metadata.labels.kubernetes\.io/hostname}') || return
  class=$(kubectl get storageclass "$4" -o 'jsonpath={.reclaimPolicy} {.metadata.annotations.defaultVolumeType}') || return
  [ "$9" = - ] || refuse 'claim.Spec.Selector is not supported'
  case $7 in *Many*) refuse 'NodePath only supports ReadWriteOnce and ReadWriteOncePod (1.22+) access modes' ;; esac
  path=$STORAGE/$1_$2_$3
  run_helper "create-$1" "$5" "$path" 'mkdir -m 0777 -p "$1"; chmod 700 "$1/.."' || return
  type=$8
  [ "$type" != - ] || type=${class#* }
  case $(echo "${type:-hostPath}" | tr '[:upper:]' '[:lower:]') in
    local) source="local: { path: $path }" ;;
    hostpath) source="hostPath: { path: $path, type: DirectoryOrCreate }" ;;
    *) refuse "\"$type\" is not a recognised volume type" ;;
  esac
  kubectl create -f - <<END
apiVersion: v1
kind: PersistentVolume
metadata: { name: $1, annotations: { pv.kubernetes.io/provisioned-by: $PROVISIONER } }
spec:
  $source
  storageClassName: "$4"
  persistentVolumeReclaimPolicy: ${class% *}
  accessModes: [$7]
  capacity: { storage: "$6" }
  claimRef: { apiVersion: v1, kind: PersistentVolumeClaim, namespace: "$2", name: "$3", uid: "${1#pvc-}" }
  nodeAffinity:
    required:
      nodeSelectorTerms: [matchExpressions: [{ key: kubernetes.io/hostname, operator: In, values: ["${hostname:-$5}"] }]]
END
}

# delete VOLUME DIRECTORY NODE… (deleteFor). Before v0.0.33, a volume whose node is gone stays Released, and its
# directory is deleted if a node of that name joins.
delete() {
  [ $# = 3 ] || refuse "failed to delete volume $1: its affinity must name one node"
  if ! is_at_least 33 || ! is_absent node "$3"; then
    run_helper "delete-$1" "$3" "$2" 'rm -rf "$1"' || return
  fi
  kubectl delete pv "$1" --wait=false
}

# shouldProvision: the claim is unbound, names this provisioner, and has a node.
CLAIMS='{{range .items}}{{$notes := or .metadata.annotations .metadata}}
{{- $node := index $notes "'$SELECTED_NODE'"}}{{$owner := index $notes "volume.kubernetes.io/storage-provisioner"}}
{{- if and $node (not .spec.volumeName) (eq (print $owner) "'$PROVISIONER'") -}}
provision pvc-{{.metadata.uid}} {{.metadata.namespace}} {{.metadata.name}} {{.spec.storageClassName}} {{$node}}
{{- ""}} {{.spec.resources.requests.storage}} {{range .spec.accessModes}}{{.}},{{end}}
{{- ""}} {{or (index $notes "volumeType") "-"}} {{if .spec.selector}}selector{{else}}-{{end}}
{{end}}{{end}}'

# shouldDelete: the volume is this provisioner's, Released, has the policy Delete, and is not being deleted.
VOLUMES='{{range .items}}{{$owner := index (or .metadata.annotations .metadata) "pv.kubernetes.io/provisioned-by"}}
{{- if and (eq (print $owner) "'$PROVISIONER'") (eq .status.phase "Released")
  (eq .spec.persistentVolumeReclaimPolicy "Delete") (not .metadata.deletionTimestamp) -}}
delete {{.metadata.name}} {{(or .spec.local .spec.hostPath).path}}
{{- with .spec.nodeAffinity}}{{range .required.nodeSelectorTerms}}{{range .matchExpressions}}
{{- if and (eq .key "kubernetes.io/hostname") (eq .operator "In")}}{{range .values}} {{.}}{{end}}{{end}}
{{- end}}{{end}}{{end}}
{{end}}{{end}}'

# report_changes RESOURCE: creates /tmp/changed for each event. A new watch starts with an event for every object.
report_changes() {
  while :; do
    kubectl get --raw "/api/v1/$1?watch=true&timeoutSeconds=300" | while read -r _; do : >/tmp/changed; done
    sleep 5
  done
}

# Each operation runs in the background, because one for an unreachable node takes two minutes. A directory marks it
# as running, and for 15 seconds more, which is the delay before a retry.
trap 'exit 0' TERM
report_changes persistentvolumeclaims &
report_changes persistentvolumes &
while sleep 1; do
  [ -e /tmp/changed ] || continue
  rm /tmp/changed
  { kubectl get pvc -A -o "go-template=$CLAIMS" && kubectl get pv -o "go-template=$VOLUMES"; } >/tmp/operations ||
    : >/tmp/changed
  while read -r operation volume arguments; do
    mkdir "/tmp/$operation-$volume" 2>/dev/null || continue
    # shellcheck disable=SC2086  # one word for each argument
    { ("$operation" "$volume" $arguments); sleep 15; rmdir "/tmp/$operation-$volume"; : >/tmp/changed; } &
  done </tmp/operations
done
