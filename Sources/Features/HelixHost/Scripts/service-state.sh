# Brings a systemd unit to its desired state.

unit=${unit?}
# The systemctl commands to run on the unit, in order, separated by spaces.
verbs=${verbs?}
reloads_systemd=${reloads_systemd?}
# Whether the unit did not exist at plan time, so that its name may be an alias.
is_new=${is_new?}
checks_start=${checks_start?}
# The file that records that a oneshot unit has completed.
stamp=${stamp?}

if "$reloads_systemd"; then systemctl daemon-reload; fi
if "$is_new"; then unit=$(systemctl show -p Id --value -- "$unit"); fi
for verb in $verbs; do
  systemctl "$verb" -- "$unit"
  if [ "$verb" = unmask ] && [ "$(systemctl is-enabled -- "$unit")" = masked ]; then
    echo "$unit is still masked; unmask its template, or the unit that it is an alias of" >&2
    exit 1
  fi
done

if ! "$checks_start" || systemctl is-active --quiet -- "$unit"; then exit 0; fi
if [ "$(systemctl show -p Type --value -- "$unit")" = oneshot ] &&
  [ "$(systemctl show -p RemainAfterExit --value -- "$unit")" = no ]
then
  # systemd unloads an inactive unit, and with it the result of its last run.
  mkdir -p "${stamp%/*}"
  touch "$stamp"
# systemctl reports success if a condition of the unit is not met, although it starts nothing.
elif [ "$(systemctl show -p ConditionResult --value -- "$unit")" = no ]; then
  echo "systemd did not start the unit because a start condition is not met:" >&2
  systemctl status --no-pager -n 0 -- "$unit" | grep -i -A 3 condition >&2
  exit 1
fi
