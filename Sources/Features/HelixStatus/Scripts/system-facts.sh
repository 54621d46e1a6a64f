# Prints facts of the operating system as `word rest` lines. The last line is `asked`.

# shellcheck source=/dev/null
(. /etc/os-release 2>/dev/null; printf 'os-id %s\nos-version %s\n' "$ID" "$VERSION_ID")
IFS= read -r helix_kernel </proc/sys/kernel/osrelease && echo "kernel $helix_kernel"
echo "virtualisation $(systemd-detect-virt 2>/dev/null)"
echo "cpus $(nproc 2>/dev/null)"
awk '$1 ~ /^(MemAvailable|SwapTotal|SwapFree):$/ { sub(/:/, "", $1); print $1, $2 }' /proc/meminfo
read -r helix_up _ </proc/uptime && echo "uptime ${helix_up%.*}"

if [ -L /etc/localtime ]; then echo "zone $(readlink /etc/localtime)"
elif [ -e /etc/localtime ]; then echo "zone-copy $(cat /etc/timezone 2>/dev/null)"
else echo "zone UTC"; fi

systemctl show -p Version -p SystemState 2>/dev/null | sed 's/=/ /'

echo "user $(id -un)"
echo "sudo ${SUDO_USER-}"
echo "doas ${DOAS_USER-}"

df -Pk / 2>/dev/null | sed 's/^/disk /'
ip -o addr show 2>/dev/null | sed 's/^/address /'
ip -o route show default 2>/dev/null | sed 's/^/route4 /'
ip -6 -o route show default 2>/dev/null | sed 's/^/route6 /'
echo asked
