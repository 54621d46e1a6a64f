# Disables swap now and at boot.

is_active=${is_active?}
is_listed=${is_listed?}

. rewrite-file.sh
. swap-units.sh

if "$is_active"; then swapoff -a; fi
if "$is_listed"; then
  # The lines are commented out, so that the user can see the original entries.
  # shellcheck disable=SC2016 # The program is awk's.
  helix_rewrite /etc/fstab awk '$1 !~ /^#/ && $3 == "swap" { print "#" $0; next } { print }'
  # systemd-gpt-auto-generator creates a unit for a swap partition only if /etc/fstab has no swap entry.
  if [ -d /run/systemd/system ]; then systemctl daemon-reload; fi
fi
helix_swap_units | while read -r verb unit; do systemctl "$verb" -- "$unit" </dev/null; done
