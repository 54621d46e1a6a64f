# Prints what apt would update and whether the host requires a reboot, or `none` on a host without apt:
#
#   age SECONDS              of the package lists
#   half-done                an earlier update was interrupted
#   update NAME NEW [OLD]
#   remove NAME
#   trouble MESSAGE          apt cannot resolve the update
#   reboot-required
#   kernel VERSION           a newer kernel was installed since the boot
#   end

if command -v apt-get >/dev/null; then
  helix_lists=$(stat -c %Y /var/lib/apt/lists /var/lib/apt/periodic/update-success-stamp 2>/dev/null |
    sort -n | tail -n 1)
  echo "age $(($(date +%s) - ${helix_lists:-0}))"
  [ -z "$(dpkg --audit 2>/dev/null)" ] || echo half-done
  { helix_errors=$({ LC_ALL=C apt-get -qq -s dist-upgrade |
    sed -n -e 's/^Inst \([^ ]*\) \[\([^]]*\)\] (\([^ ]*\) .*/update \1 \3 \2/p' \
      -e 's/^Inst \([^ ]*\) (\([^ ]*\) .*/update \1 \2/p' -e 's/^Remv \([^ ]*\) .*/remove \1/p' >&3; } 2>&1); } 3>&1
  [ -z "$helix_errors" ] || printf '%s\n' "$helix_errors" | sed -n 's/^E: /trouble /p'
  if [ -e /run/reboot-required ] || [ -e /var/run/reboot-required ]; then echo reboot-required; fi
  helix_kernel=$(uname -r)
  # shellcheck disable=SC2012  # The names of kernels are plain.
  helix_newest=$(ls /boot/ 2>/dev/null | sed -n "s/^vmlinuz-\(.*-${helix_kernel##*-}\)\$/\1/p" | sort -V | tail -n 1)
  # A host that has booted since and still runs an older kernel is configured to do so.
  if [ -n "$helix_newest" ] && [ "$helix_newest" != "$helix_kernel" ] &&
    [ "$(stat -c %Z "/boot/vmlinuz-$helix_newest")" -gt "$(awk '$1 == "btime" { print $2 }' /proc/stat)" ]
  then echo "kernel $helix_newest"; fi
  echo end
else echo none; fi
