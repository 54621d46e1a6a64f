# Succeeds once a Backup has finished, or Velero has reported no progress for some time.

# Velero's namespace.
namespace=${namespace?}
# The name of the Backup.
backup=${backup?}
# The terminal phases, separated by spaces.
final_phases=${final_phases?}
# The number of seconds without progress after which the wait ends.
limit=${limit?}

. kubectl.sh # from the caller
# Contains a checksum of the progress, and is modified only when that changes.
state=/run/$backup.progress

# All three requests must fit into the 30 seconds of one poll.
get() { helix_kubectl_within 9 -n "$namespace" get "$@"; }

# The progress of every backup counts, because this one may be queued behind another. The counters are
# `BackupProgress` and `DataMoveOperationProgress` in vmware-tanzu/velero pkg/apis/velero.
progress() { get "$1" -o 'jsonpath={.items[*].status.progress}'; }

[ -e "$state" ] || touch "$state"
if phase=$(get backups.velero.io "$backup" -o 'jsonpath={.status.phase}'); then
  case " $final_phases " in *" $phase "*) rm -f "$state"; exit 0 ;; esac
  if counters=$(progress backups.velero.io,podvolumebackups.velero.io); then
    # Older versions of Velero have no DataUploads.
    current=$({ echo "$phase $counters"; progress datauploads.velero.io 2>/dev/null; } | cksum)
    [ "$current" = "$(cat "$state")" ] || echo "$current" >"$state"
  fi
fi
[ $(($(date +%s) - $(stat -c %Y "$state" || echo 0))) -ge "$limit" ] && rm -f "$state"
