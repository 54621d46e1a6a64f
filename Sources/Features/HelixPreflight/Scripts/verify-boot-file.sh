# Fails unless a file on the boot partition has the expected content on the medium.
path=${path?}
content=${content?}

sync "$path" 2>/dev/null || sync
# Drop the cached pages, so that the comparison reads what the firmware will read.
dd if="$path" iflag=nocache count=0 2>/dev/null || :
printf %s "$content" | cmp -s - "$path" || {
  echo "$path does not have the expected content" >&2
  exit 1
}
