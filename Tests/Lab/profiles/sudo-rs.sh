#!/bin/sh
# Replaces sudo and coreutils as Ubuntu 26.04 does, and makes sudo require the password in $PASSWORD.
set -eu
apt-get install --yes sudo-rs rust-coreutils
echo "ops:$PASSWORD" | chpasswd
echo 'ops ALL=(ALL:ALL) ALL' >/etc/sudoers.d/ops
mv /usr/bin/sudo /usr/bin/sudo.ws
ln -s /usr/lib/cargo/bin/sudo /usr/bin/sudo

for program in /usr/lib/cargo/bin/coreutils/*; do
  case ${program##*/} in
    # Ubuntu keeps GNU's.
    cp | df | mv | rm | true) ;;
    *) ! dpkg-query --listfiles coreutils | grep -qxF "/usr/bin/${program##*/}" || cp -sf "$program" /usr/bin/ ;;
  esac
done
sudo --version 2>&1 | grep sudo-rs
[ "$(readlink -f /usr/bin/date)" != /usr/bin/date ]
