# Shell functions about the current process of a unit.

# `helix_start_time UNIT` prints when the process started, as `2026-01-05 12:00:00` in UTC; nothing if it never has.
# BusyBox's date rejects a time zone.
helix_start_time() { TZ=UTC systemctl show -p ExecMainStartTimestamp "$1" | cut -s -d ' ' -f 2,3; }

# `helix_is_starting UNIT` succeeds if the process runs, but has not reported to systemd that it is ready.
helix_is_starting() { [ "$(systemctl show -p SubState "$1")" = SubState=start ]; }

helix_has_process() { systemctl is-active --quiet "$1" || helix_is_starting "$1"; }
