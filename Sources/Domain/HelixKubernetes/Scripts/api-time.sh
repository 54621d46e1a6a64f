# `helix_api_time TIME` converts a time of the Kubernetes API to seconds since 1970, and fails if it is empty.
#
# BusyBox's date rejects the API's format, and `date -u -d` of uutils 0.0.30 is off by an hour in time zones with
# daylight saving time.
helix_api_time() { [ -n "$1" ] && TZ=UTC date -d "$(printf '%.19s' "$1" | tr T ' ')" +%s; }
