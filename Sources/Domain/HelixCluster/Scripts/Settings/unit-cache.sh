# Reads the units and settings of k3s once for all facts of a host; see `FactRequest.setup`. It requires
# host-settings.sh.
#
# Most facts of k3s need them, and without the cache they are a third of the processes that a plan starts on a host.
# shellcheck disable=SC2034  # The libraries read these variables.

helix_cached_units=$(helix_k3s_units)
helix_cached_services=$(helix_k3s_services)
helix_cached_settings=$(helix_all_settings)
