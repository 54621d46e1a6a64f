# A shell function that detects a crash loop of k3s for apply, plan and status. UNIT is a name without `.service`.

helix_loop_program=$(cat crash-loop.awk)

# `helix_is_crash_looping UNIT` succeeds if the unit is in a crash loop, as crash-loop.awk defines it.
helix_is_crash_looping() (
  state=$(systemctl show -p SubState "$1.service" | cut -d= -f2)
  # A unit that has reached its start limit stays failed, however long ago that was.
  if [ "$state" = failed ]; then range=--lines=2000; else range=--since=-300s; fi
  journalctl -b -q --no-pager -o short-unix "$range" _PID=1 UNIT="$1.service" 2>/dev/null |
    LC_ALL=C awk -v state="$state" -v now="$(date +%s)" "$helix_loop_program"
)
