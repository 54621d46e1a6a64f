# shellcheck shell=bash
# shellcheck disable=SC2034  # the constants are for the files that are read after this one
# Where downloads and base images are kept between labs.

if ((EUID == 0)); then
  readonly CACHE=${LAB_CACHE:-/var/cache/helix-lab}
else
  readonly CACHE=${LAB_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/helix-lab}
fi
readonly COMPONENTS=$CACHE/components
