# helix_read_clock sets `up` to the seconds since the host started, and `boot` to its boot ID.
#
# Wall clocks are not used: they jump, and differ between machines.

helix_read_clock() {
  read -r up _ </proc/uptime
  up=${up%%.*}
  # shellcheck disable=SC2034 # The callers read it.
  read -r boot </proc/sys/kernel/random/boot_id
}
