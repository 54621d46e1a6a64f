# helix_fence NUMBER OWNER FILE succeeds unless the host has seen a newer run, and records this run in FILE.
#
# It returns 87 (`Fence.rejectedStatus`) and prints the newer run on stderr, or 86 if it cannot record the run.
# Two runs can arrive at the same moment, so the file is changed under a lock, and only to a higher number.
# The body is a subshell, which keeps its variables and the lock away from the script that follows.
helix_fence() (
  export LC_ALL=C
  umask 077
  read_fence() {
    seen=0 who=''
    [ ! -s "$1" ] || read -r seen who <"$1" || :
    case $seen in '' | *[!0-9]*) seen=0 ;; esac
  }
. atomic-write.sh
  read_fence "$3"
  if [ "$seen" -lt "$1" ]; then
    if ! { mkdir -p "${3%/*}" && exec 9>>"${3%/*}/mutex" && flock -w 10 9; }; then
      echo "cannot record the run number: cannot lock ${3%/*}/mutex (requires flock from util-linux)" >&2
      exit 86
    fi
    read_fence "$3"
    if [ "$seen" -lt "$1" ]; then
      helix_write_atomically "$3" "$1 $2" || { echo "cannot record the run number in $3" >&2; exit 86; }
      seen=$1
    fi
  fi
  [ "$seen" -eq "$1" ] || { echo "helix-fence $seen $who" >&2; exit 87; }
)
