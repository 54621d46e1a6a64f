# Functions that read and print a server's copy of the cluster lock; `ServerLock` parses the output.

# The file with the highest run number that this host has seen.
fence_file=${fence_file?}

. boot-clock.sh

dir=/var/lib/helix-infra
lock=$dir/lock

# Sets `number` to $1, or to 0 if $1 is not a number.
helix_number() {
  case $1 in '' | *[!0-9]*) number=0 ;; *) number=$1 ;; esac
}

# Sets `state` (free, live or expired), `fence`, `highest` and the fields of the holder.
helix_read_lock() {
  helix_read_clock
  fence=0 highest=0 run='' mine=0 booted='' taken=0 renewed=0 ttl=0 state=free
  if [ -s "$fence_file" ]; then
    read -r number _ <"$fence_file" || :
    helix_number "$number"
    fence=$number
  fi
  if [ -s "$lock/highest" ]; then
    read -r number <"$lock/highest" || :
    helix_number "$number"
    highest=$number
  fi
  [ -f "$lock/holder" ] || return 0
  # shellcheck disable=SC2034 # The scripts that change the lock read `run` and `taken`.
  while read -r key value; do
    helix_number "$value"
    case $key in
      run) run=$value ;;
      boot) booted=$value ;;
      number) mine=$number ;;
      taken) taken=$number ;;
      renewed) renewed=$number ;;
      ttl) ttl=$number ;;
    esac
  done <"$lock/holder"
  state=expired
  [ "$booted" = "$boot" ] && [ "$fence" -le "$mine" ] || return 0
  if [ "$up" -ge "$renewed" ] && [ $((up - renewed)) -le "$ttl" ]; then state=live; fi
}

# helix_print_lock VERDICT prints the current state of the lock.
helix_print_lock() {
  helix_read_lock
  echo "helix-lock $1 $state"
  [ ! -f "$lock/holder" ] || cat "$lock/holder"
  echo "uptime $up"
  echo "now-boot $boot"
  echo "fence $fence"
  echo "highest $highest"
}
