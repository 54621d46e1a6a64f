# `helix_start_time UNIT` prints when the current process started, as `2026-01-05 12:00:00` in UTC; nothing if it never
# has. BusyBox's date rejects a time zone.
helix_start_time() { TZ=UTC systemctl show -p ExecMainStartTimestamp "$1" | cut -s -d ' ' -f 2,3; }
