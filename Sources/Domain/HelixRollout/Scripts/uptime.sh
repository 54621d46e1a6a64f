# `helix_uptime` prints the seconds since the host started.
helix_uptime() { read -r helix_up _ </proc/uptime; echo "${helix_up%%.*}"; }
