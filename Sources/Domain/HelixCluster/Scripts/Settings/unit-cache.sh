# Reads the units and settings of k3s once for all facts of a host; see `FactRequest.setup`.
#
# The variables contain credentials, and must never be exported.
# shellcheck disable=SC2034,SC2086,SC2154  # The libraries read and set these variables. The names contain no blanks.

. host-settings.sh

helix_show_units -p Id -p ExecStart -p ActiveState -p UnitFileState -p Environment -p EnvironmentFiles -p DropInPaths \
  -p MainPID -p InvocationID -p NRestarts
helix_cached_units=$helix_unit_names helix_cached_properties=$helix_properties
helix_find_services
helix_cached_services=$helix_services
# Most hosts have only one unit with a role.
helix_unit=${helix_services##* }
if [ -n "$helix_unit" ] && helix_read_unit "$helix_unit"; then
  helix_cached_unit=$helix_unit helix_cached_records=$helix_filtered
fi
# A failure is not cached, so that the fact of the config files reports it.
! helix_read_config || helix_cached_config=$helix_config_records
helix_read_settings $helix_cached_units
helix_cached_settings=$helix_setting_lines
