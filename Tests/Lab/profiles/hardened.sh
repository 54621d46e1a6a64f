#!/bin/sh
# Applies CIS benchmark settings: a sudo password ($PASSWORD), pam_faillock, umask 077, noexec /tmp, and few sessions.
set -eu
echo "ops:$PASSWORD" | chpasswd
cat >/etc/sudoers.d/ops <<'END'
Defaults use_pty, log_input, log_output, timestamp_timeout=0, umask=0077
ops ALL=(ALL:ALL) ALL
END

# The default of deny is 3.
cat >/etc/pam.d/common-auth <<'END'
auth required pam_faillock.so preauth
auth [success=1 default=bad] pam_unix.so
auth [default=die] pam_faillock.so authfail
auth sufficient pam_faillock.so authsucc
auth required pam_deny.so
END
echo 'session optional pam_umask.so umask=0077' | tee -a /etc/pam.d/common-session /etc/pam.d/common-session-noninteractive

mkdir -p /etc/systemd/system/ssh.service.d
printf '[Service]\nExecStartPre=/bin/mount -o remount,bind,noexec /tmp\n' >/etc/systemd/system/ssh.service.d/noexec.conf
printf 'MaxSessions 2\nBanner /etc/issue.net\n' >/etc/ssh/sshd_config.d/hardened.conf
systemctl daemon-reload
systemctl restart ssh
findmnt --noheadings --output OPTIONS /tmp | grep noexec
