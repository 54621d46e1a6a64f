# Runs the script of a background step, keeps the end of its output, and then writes its exit status.
#
# When it is terminated, as by a reboot, it writes no status: the step did not finish.

# The directory of the record.
step=${step?}
# Seconds after which the script is stopped.
timeout=${timeout?}

umask 077
cd / || :
. shell-environment.sh
# systemd sets HOME only for a unit with `User=` (systemd.exec). Without it, kubectl writes its cache to /.kube.
[ -n "${HOME-}" ] || HOME=~root
export HOME
exec 8>>"$step/alive"
flock 8
: >"$step/begun"
trap 'exit 143' TERM
trap '' HUP INT
mkfifo "$step/pipe"

# Appends stdin to `output`, which it rotates to `output.before`.
helix_output() {
  while :; do
    counts=$(dd bs=512 count=256 2>&1 >>"$step/output")
    # dd prints its counts after any warnings.
    counts=${counts%% records in*}
    counts=${counts##*[!0-9+]}
    whole=${counts%%+*} part=${counts##*+}
    case $whole$part in '' | *[!0-9]*) break ;; esac
    [ $((whole + part)) -eq 256 ] || break
    # Many short lines are many short reads, so rotate by size and not by the number of reads.
    [ "$(wc -c <"$step/output")" -lt 65536 ] || mv -f "$step/output" "$step/output.before"
  done
  # The script continues even if the disk is full.
  cat >/dev/null
}

helix_output <"$step/pipe" 8>&- &
output=$!
timeout -k 10 "$timeout" /bin/sh "$step/script" </dev/null >"$step/pipe" 2>&1 8>&-
status=$?

# A process that the script left running can keep the pipe open forever.
attempt=0
while kill -0 "$output" 2>/dev/null && [ "$attempt" -lt 25 ]; do
  # The reader usually exits within milliseconds.
  if [ "$attempt" -lt 5 ]; then sleep 0.01; else sleep 0.1; fi
  attempt=$((attempt + 1))
done
read -r up _ </proc/uptime
echo "$status ${up%%.*}" >"$step/status.new"
sync "$step/status.new" "$step/output" 2>/dev/null || :
mv "$step/status.new" "$step/status"
rm -f "$step/pipe"
