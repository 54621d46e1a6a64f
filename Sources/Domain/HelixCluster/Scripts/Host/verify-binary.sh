. binary-record.sh

# `helix_verify_binary` hashes the k3s binary and records the result. It fails only if the content has changed although
# the identity has not, which means that the storage is faulty. Plans then hash the file, so that apply replaces it.
helix_verify_binary() (
  [ -f /usr/local/bin/k3s ] || exit 0
  helix_binary_is_recorded || helix_checksum=
  expected=$helix_checksum identity=$helix_identity condition=intact
  found=$(sha256sum </usr/local/bin/k3s) || :
  found=${found%% *}
  # Another program, such as an upgrade Job, may have written the file meanwhile.
  helix_binary_is_recorded || :
  [ "$helix_identity" = "$identity" ] && [ -n "$expected$found" ] || exit 0
  [ "${expected:=$found}" = "$found" ] || condition=damaged
  umask 077
  # A full disk must not prevent a restart.
  { mkdir -p "${helix_binary_record%/*}" && echo "$expected $condition $identity" >"$helix_binary_record"; } 2>/dev/null || :
  [ "$condition" = damaged ] || exit 0
  echo '/usr/local/bin/k3s is damaged: its checksum has changed, but its size and timestamps have not' >&2
  echo 'helix-cause: damaged-binary' >&2
  exit 1
)
