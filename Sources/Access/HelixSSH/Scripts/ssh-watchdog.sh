# Runs ssh, "$@", on the controller and exits with its status. Kills it when standard input is
# closed, which means that helix-infra has exited, for whatever reason. Removes the directory $0.
#
# A persistent master has moved to the background after its login, so it is not killed.

exec 3<&0 </dev/null
"$@" 3<&- &
master=$!
(read -r _ <&3; while kill $master; do sleep 1; done) 2>/dev/null &
watcher=$!
exec 3<&-
wait $master
status=$?
kill $watcher 2>/dev/null
rm -rf "$0"
# The ProxyCommand of a persistent master still logs to the pipe that is this script's standard error, and would get
# SIGPIPE once the run closes it. So this holds it open and, after the run has read the log of the login, drains it.
if [ $status -eq 0 ] && [ -p /proc/self/fd/2 ]; then
  exec 3</proc/self/fd/2
  { sleep 5; exec cat; } <&3 3<&- >/dev/null 2>&1 &
fi
exit $status
