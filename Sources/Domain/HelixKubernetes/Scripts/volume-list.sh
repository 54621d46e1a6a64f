# A shell function that lists the cluster's volumes and their backups; see `ClusterVolumes`.

# The JSONPath template that prints the rows of volumes, claims, nodes and Services.
helix_volume_template=${helix_volume_template?}

. kubectl.sh

# `helix_list_volumes` prints those rows, `backup CLAIM_UID START` for each claim's newest backup, and `now SECONDS`.
# It fails if the API does not return the rows. Without Velero, it prints no backups.
#
# Velero labels a PodVolumeBackup with the UID of its claim, and makes the Backup its owner (vmware-tanzu/velero
# pkg/podvolume/backupper.go, `newPodVolumeBackup`). Only a completed or partially failed Backup can be restored.
#
# The calls have a total time limit, because kubectl waits once per resource type if the API hangs.
helix_list_volumes() {
  helix_rows=$(helix_kubectl_within 20 --request-timeout=20s get persistentvolumes,persistentvolumeclaims,nodes,services -A \
    -o jsonpath="$helix_volume_template") || return
  printf '%s\nnow %s\n' "$helix_rows" "$(date +%s)"
  case $helix_rows in *volume:PersistentVolume*) ;; *) return 0 ;; esac
  helix_row='{.kind}{"\t"}{.metadata.namespace}{"\t"}{.metadata.name}{"\t"}{.status.phase}{"\t"}'
  helix_row=$helix_row'{.metadata.ownerReferences[0].name}{"\t"}{.metadata.labels.velero\.io/pvc-uid}{"\t"}'
  helix_row=$helix_row'{.status.startTimestamp}{"\n"}'
  helix_kubectl_within 20 --request-timeout=20s get backups.velero.io,podvolumebackups.velero.io -A \
    -o jsonpath="{range .items[*]}$helix_row{end}" 2>/dev/null | awk -F '\t' '
      $1 == "Backup" && ($4 == "Completed" || $4 == "PartiallyFailed") { usable[$2 "/" $3] = 1 }
      $1 == "PodVolumeBackup" && $4 == "Completed" && $6 != "" && ($2 "/" $5) in usable && $7 > newest[$6] {
        newest[$6] = $7
      }
      END { for (claim in newest) print "backup", claim, newest[claim] }'
}
