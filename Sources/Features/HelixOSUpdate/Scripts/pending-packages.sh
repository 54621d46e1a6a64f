# Prints what apt would update and whether the host requires a reboot, or `none` on a host without apt:
#
#   age SECONDS              since the last refresh in which no source failed, if the same lists still exist
#   modified SECONDS         since any program modified the lists, if there are any
#   half-done                an earlier update was interrupted
#   update NAME NEW [OLD]
#   remove NAME
#   trouble MESSAGE          apt cannot resolve the update
#   reboot-required
#   kernel VERSION           a newer kernel was installed since the boot
#   end

. package-query.sh

if [ "$(helix_package_manager)" = apt ]; then
  helix_apt_paths
  if helix_digest=$(helix_apt_digest); then
    if [ "$(cat "$helix_refresh_record" 2>/dev/null)" = "$helix_digest" ]; then
      echo "age $(helix_file_age "$helix_refresh_record")"
    fi
    for helix_path in "$helix_apt_lists" "$helix_apt_stamp"; do echo "modified $(helix_file_age "$helix_path")"; done
  fi
  [ -z "$(dpkg --audit 2>/dev/null)" ] || echo half-done
  { helix_errors=$({ LC_ALL=C helix_apt_get -s dist-upgrade |
    sed -n -e 's/^Inst \([^ ]*\) \[\([^]]*\)\] (\([^ ]*\) .*/update \1 \3 \2/p' \
      -e 's/^Inst \([^ ]*\) (\([^ ]*\) .*/update \1 \2/p' -e 's/^Remv \([^ ]*\) .*/remove \1/p' >&3; } 2>&1); } 3>&1
  [ -z "$helix_errors" ] || printf '%s\n' "$helix_errors" | sed -n 's/^E: /trouble /p'
  if [ -e /run/reboot-required ] || [ -e /var/run/reboot-required ]; then echo reboot-required; fi
  helix_kernel=$(uname -r)
  # `sort -V` puts a release candidate before its release only if a tilde introduces it.
  # shellcheck disable=SC2012  # The names of kernels are plain.
  helix_newest=$(ls /boot/ 2>/dev/null | sed -n "s/^vmlinuz-\(.*-${helix_kernel##*-}\)\$/\1/p" |
    sed 's/-rc\([0-9]\)/~~rc\1/' | sort -V | tail -n 1 | sed 's/~~rc/-rc/')
  # A host that has booted since and still runs an older kernel is configured to do so.
  if [ -n "$helix_newest" ] && [ "$helix_newest" != "$helix_kernel" ] &&
    [ "$(stat -c %Z "/boot/vmlinuz-$helix_newest")" -gt "$(awk '$1 == "btime" { print $2 }' /proc/stat)" ]
  then echo "kernel $helix_newest"; fi
  echo end
else echo none; fi
