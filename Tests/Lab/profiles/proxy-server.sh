#!/bin/sh
# Runs tinyproxy on port 8888. It serves this node's apt repository as packages.test, and refuses and logs the rest.
set -eu
apt-get install --yes tinyproxy
echo '127.0.0.1 packages.test' >>/etc/hosts
echo '^packages\.test$' >/etc/tinyproxy/filter
cat >/etc/tinyproxy/tinyproxy.conf <<'END'
User tinyproxy
Group tinyproxy
Port 8888
LogFile "/var/log/tinyproxy/tinyproxy.log"
LogLevel Connect
PidFile "/run/tinyproxy/tinyproxy.pid"
Filter "/etc/tinyproxy/filter"
FilterDefaultDeny Yes
END
systemctl restart tinyproxy
systemd-run python3 -m http.server --bind 127.0.0.1 --directory /srv/packages 80
