# For facts that compare files: reports to `ObservationScript` that the host cannot compute checksums.
#
# Uploads can use openssl instead, and a new file needs no checksum. So without this check, a missing sha256sum would be
# detected only after an apply, and would then block every further plan.
command -v sha256sum >/dev/null || printf '\n%s has no sha256sum\n' "${helix_nonce-}"
