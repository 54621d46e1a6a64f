# Appends entries to config.yaml, or creates it. The file keeps its mode, and does not appear to await a restart.

# The lines to append, none of which is secret.
entries=${entries?}

. selinux-label.sh

config=/etc/rancher/k3s/config.yaml
rm -f "$config.new"
if [ -f "$config" ]; then
  reference=$config
  (umask 077 && cp -p "$config" "$config.new")
  [ -z "$(tail -c 1 "$config")" ] || echo >>"$config.new"
else
  # Every user could run kubectl without the file.
  reference=/usr/local/bin/k3s
  (umask 022 && mkdir -p "${config%/*}" && : >"$config.new")
fi
printf '%s' "$entries" >>"$config.new"
touch -r "$reference" "$config.new"
helix_keep_label "$config.new" "$config"
sync "$config.new" 2>/dev/null || sync
mv -f "$config.new" "$config"
