# Adds the summary of a run to a server's history, or deletes the history of a host that has left the cluster.

history=${history?}
# A file that exists only while the host is a server.
marker=${marker?}
# Letters, digits and dashes. A later phase of the same run replaces its line.
run_id=${run_id?}
# One line of JSON.
summary=${summary?}
most_runs=${most_runs?}

if [ ! -e "$marker" ]; then
  rm -f "$history" "$history.new"
  exit 0
fi

umask 077
mkdir -p "${history%/*}"
# A run that has lost the cluster lock can end together with the new holder. The file is replaced, so lock its directory.
exec 9<"${history%/*}"
flock 9
trap 'rm -f "$history.new"' EXIT
touch "$history"
# Not in a pipeline, where a read error would empty the history.
earlier=$(sed "/^$run_id /d" "$history")
printf '%s\n' ${earlier:+"$earlier"} "$run_id $summary" | tail -n "$most_runs" >"$history.new"
sync "$history.new" 2>/dev/null || :
mv -f "$history.new" "$history"
