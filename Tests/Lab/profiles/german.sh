#!/bin/sh
# Sets a German locale for every login, and makes sudo require the password in $PASSWORD.
set -eu
echo 'de_DE.UTF-8 UTF-8' >/etc/locale.gen
locale-gen
update-locale LANG=de_DE.UTF-8
echo "ops:$PASSWORD" | chpasswd
sed -i 's/NOPASSWD: //' /etc/sudoers.d/ops
setpriv --reuid ops --regid ops --init-groups env LANG=de_DE.UTF-8 sudo -n true 2>&1 | grep Passwort
