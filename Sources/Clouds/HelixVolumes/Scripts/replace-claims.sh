# Deletes claims and the pods that mount them, and creates each claim again without a volume. Prints kubectl's output.
#
# Each line of the input is `NAMESPACE NAME MANIFEST`.

set -e
. kubectl.sh # from the caller
mounts='{range .items[*]}{.metadata.name} {.spec.volumes[*].persistentVolumeClaim.claimName}{"\n"}{end}'
while read -r namespace name manifest; do
  {
    # A pod that was scheduled since the plan may have got a volume, which must be kept too.
    volume=$(helix_kubectl -n "$namespace" get pvc "$name" --ignore-not-found -o jsonpath='{.spec.volumeName}')
    [ -z "$volume" ] ||
      helix_kubectl patch pv "$volume" --type merge -p '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}'
    pods=$(helix_kubectl -n "$namespace" get pods -o jsonpath="$mounts")
    # A scheduled pod blocks the deletion of its claim, and no kubelet confirms the deletion of a pod of the former site.
    printf '%s\n' "$pods" | while read -r pod claims; do
      case " $claims " in *" $name "*)
        helix_kubectl -n "$namespace" delete pod "$pod" --force --grace-period=0 --ignore-not-found --wait=false ;;
      esac
    done
    helix_kubectl -n "$namespace" delete pvc "$name" --ignore-not-found --timeout=50s
  } </dev/null
  printf '%s\n' "$manifest" | helix_kubectl create -f -
done
