# The systemd timer that rolls back a change unless a new connection to the host succeeds.
#
# A timer that another version started uses the same units, and the same files in its directory:
#
# script      the rollback, which the timer runs
# runs        the fence files when the timer was started
# taken-back  exists once the rollback has begun

timer_directory=${timer_directory?}
# The name of the timer and of its service, without a suffix.
timer_unit=${timer_unit?}

# `helix_start_timer SECONDS SCRIPT` stores the rollback script and starts the timer, which survives a reboot.
helix_start_timer() {
  rm -f "$timer_directory/taken-back"
  cat /var/lib/helix-infra/fence* >"$timer_directory/runs" 2>/dev/null || :
  printf '%s\n' "$2" >"$timer_directory/script"
  printf '%s\n' '[Service]' 'Type=oneshot' "ExecStart=/bin/sh $timer_directory/script" \
    >"/etc/systemd/system/$timer_unit.service"
  printf '%s\n' '[Timer]' "OnActiveSec=$1" 'AccuracySec=1' \
    '[Install]' 'WantedBy=timers.target' >"/etc/systemd/system/$timer_unit.timer"
  systemctl enable --quiet --no-reload "$timer_unit.timer"
  # A user who is locked out may cut the power, which the backups and the timer must survive.
  find "$timer_directory" "/etc/systemd/system/$timer_unit".* ! -type l -exec sync {} + 2>/dev/null || :
  sync /etc/systemd/system /etc/systemd/system/timers.target.wants 2>/dev/null || :
  systemctl daemon-reload
  systemctl restart "$timer_unit.timer"
}

# `helix_remove_timer` stops the timer and removes its units.
helix_remove_timer() {
  systemctl disable --quiet --no-reload --now "$timer_unit.timer" 2>/dev/null || :
  rm -f "/etc/systemd/system/$timer_unit.timer" "/etc/systemd/system/$timer_unit.service"
  systemctl daemon-reload
}
