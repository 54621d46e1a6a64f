#!/bin/sh
# Replaces curl with wget, and sends HTTP through the proxy at $PROXY. Only the proxy can resolve the apt repository.
set -eu
apt-get install --yes wget
apt-get remove --yes curl
printf 'http_proxy = %s\nhttps_proxy = %s\n' "$PROXY" "$PROXY" | tee -a /etc/wgetrc | tr -d ' ' >>/etc/environment
# As on Ubuntu, sudo reads /etc/environment.
echo 'session required pam_env.so readenv=1 user_readenv=0' >>/etc/pam.d/sudo
echo 'deb [trusted=yes] http://packages.test/ ./' >/etc/apt/sources.list
rm -rf /var/lib/apt/lists/*
