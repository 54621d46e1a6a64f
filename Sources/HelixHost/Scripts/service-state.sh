# Brings a systemd unit to its desired state.

unit=${unit?}
# The systemctl commands to run on the unit, in order, separated by spaces.
verbs=${verbs?}
reloads_systemd=${reloads_systemd?}
# Whether the unit did not exist at plan time, so that its name may be an alias.
is_new=${is_new?}
checks_start=${checks_start?}

if "$reloads_systemd"; then systemctl daemon-reload; fi
if "$is_new"; then unit=$(systemctl show -p Id --value -- "$unit"); fi
for verb in $verbs; do systemctl "$verb" -- "$unit"; done

# systemctl reports success if a condition of the unit is not met, although it starts nothing.
if "$checks_start" && ! systemctl is-active --quiet -- "$unit" &&
  [ "$(systemctl show -p ConditionResult --value -- "$unit")" = no ]
then
  echo "systemd did not start the unit because a start condition is not met:" >&2
  systemctl status --no-pager -n 0 -- "$unit" | grep -i -A 3 condition >&2
  exit 1
fi
