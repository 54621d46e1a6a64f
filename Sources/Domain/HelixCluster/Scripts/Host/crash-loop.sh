# Shell functions that detect a crash loop of k3s for apply, plan and status. UNIT is a name without `.service`.

# The texts of crash-loop.awk and fatal-line.awk.
helix_loop_program=${helix_loop_program?}
helix_fatal_program=${helix_fatal_program?}

. raw-text.sh

# `helix_is_crash_looping UNIT` succeeds if the unit is in a crash loop, as crash-loop.awk defines it.
helix_is_crash_looping() (
  state=$(systemctl show -p SubState "$1.service" | cut -d= -f2)
  # A unit that has reached its start limit stays failed, however long ago that was.
  if [ "$state" = failed ]; then range=--lines=2000; else range=--since=-300s; fi
  journalctl -b -q --no-pager -o short-unix "$range" _PID=1 UNIT="$1.service" 2>/dev/null |
    LC_ALL=C awk -v state="$state" -v now="$(date +%s)" "$helix_loop_program"
)

# `helix_crash_loop UNIT` prints the line that explains the last exit, or fails if the unit is not in a crash loop.
#
# The line comes with the settings that `FatalLine` removes from it, because a rollback replaces them on the host.
#
# A step that starts k3s resets NRestarts, so it never reports an exit from before a fix. It requires host-settings.sh.
helix_crash_loop() (
  unit=$1
  case $(systemctl show -p NRestarts "$unit.service") in *=[1-9]*) ;; *) exit 1 ;; esac
  helix_is_crash_looping "$unit" || exit 1
  line=$(journalctl -b -q --no-pager -o cat -n 5000 -u "$unit.service" 2>/dev/null | LC_ALL=C awk "$helix_fatal_program")
  {
    helix_records "$unit" || :
    for file in /etc/rancher/k3s/token "${helix_data:-/var/lib/rancher/k3s}/server/token"; do
      [ ! -r "$file" ] || awk '{ print "token\t" $0 }' "$file"
    done
    [ ! -r /etc/rancher/k3s/registries.yaml ] || awk '{ print "registry\t" $0 }' /etc/rancher/k3s/registries.yaml
    printf 'log\t%s\n' "$line"
  } | helix_raw log "$line"
)
