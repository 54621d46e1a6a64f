#!/bin/sh
# The installer's uninstall script, reduced to what it deletes.
/usr/local/bin/k3s-killall.sh
systemctl disable k3s
rm -rf /etc/systemd/system/k3s.service* /etc/rancher/k3s "/var/lib/rancher/k3s" /usr/local/bin/k3s*
