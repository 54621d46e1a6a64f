# Prints the entries of config.yaml after a `|`, and `drop-in FILE` and the entries after `:|` for each file of
# config.yaml.d. Then prints `absent`, or the mode and owner of config.yaml and `end`.

# The inputs of redact.awk.
helix_form=${helix_form?}
helix_declared=${helix_declared?}
# The first line of a file that has kept its mode since its adoption.
helix_adopted_line=${helix_adopted_line?}

. host-settings.sh
. redact.sh

helix_entries=$(helix_with_config_files helix_file_records) || exit
printf '%s\n' "$helix_entries" | helix_report "$helix_form" "$helix_declared"
if [ -f /etc/rancher/k3s/config.yaml ]; then
  stat -L -c 'mode %a %U
owner %u %g %G' /etc/rancher/k3s/config.yaml
  [ ! -f /etc/rancher/k3s/k3s.yaml ] || stat -L -c 'kubeconfig-group %g %G' /etc/rancher/k3s/k3s.yaml
  IFS= read -r helix_line </etc/rancher/k3s/config.yaml
  [ "$helix_line" != "$helix_adopted_line" ] || echo adopted-mode
  echo end
else echo absent; fi
