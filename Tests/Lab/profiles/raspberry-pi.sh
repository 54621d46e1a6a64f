#!/bin/sh
# Simulates the boot of a Raspberry Pi: the memory cgroup is visible only if the first line of cmdline.txt enables it.
# Like FAT mounted with fmask=0177, the boot partition has one mode for all files, and rejects chown and chmod.
set -eu
mkdir -p /boot/firmware
(umask 177 && printf 'console=tty1 root=PARTUUID=1234-02 rootwait\n# second line\n' >/boot/firmware/cmdline.txt)

for program in chown chmod; do
  cp "/usr/bin/$program" "/usr/bin/$program.real"
  cat >"/usr/bin/$program.new" <<END
#!/bin/sh
case "\$*" in */boot/firmware/*) echo "$program: Operation not permitted" >&2; exit 1 ;; esac
exec /usr/bin/$program.real "\$@"
END
  chmod 755 "/usr/bin/$program.new"
  mv "/usr/bin/$program.new" "/usr/bin/$program"
done

cat >/usr/local/sbin/pi-firmware <<'END'
#!/bin/sh
line=" $(head -n 1 /boot/firmware/cmdline.txt) "
case $line in *' cgroup_memory=1 '*) case $line in *' cgroup_enable=memory '*) exit 0 ;; esac ;; esac
for file in /proc/cgroups /sys/fs/cgroup/cgroup.controllers; do
  [ ! -e $file ] || mount --bind /dev/null $file
done
END
chmod 755 /usr/local/sbin/pi-firmware
cat >/etc/systemd/system/pi-firmware.service <<'END'
[Unit]
Before=ssh.service ssh.socket
DefaultDependencies=no
[Service]
Type=oneshot
ExecStart=/usr/local/sbin/pi-firmware
[Install]
WantedBy=sysinit.target
END
systemctl enable --now pi-firmware.service
