# Prints the records of the config files. Then prints `absent`, or the mode and owner of config.yaml and `end`.
: inline

# The first line of a file that has kept its mode since its adoption.
helix_adopted_line=${helix_adopted_line?}

. host-settings.sh
. raw-text.sh

# Prints the records of `Version1Config`, if config.yaml has an argument in single quotes.
helix_version_1_records() {
  case $helix_config_records in *'	single	'*=*)
    awk '{ print "written\t" $0 }' /etc/rancher/k3s/config.yaml
    awk -F '\t' '$2 ~ /\/k3s-config$/ { print "applied\t" $1 }' /var/lib/helix-infra/applied ;;
  esac
}

helix_read_config && {
  [ -z "$helix_config_records" ] || { helix_print "$helix_config_records"; helix_version_1_records; } | helix_raw settings
} && if [ -f /etc/rancher/k3s/config.yaml ]; then
  stat -L -c 'mode %a %U
owner %u %g %G' /etc/rancher/k3s/config.yaml
  [ ! -f /etc/rancher/k3s/k3s.yaml ] || stat -L -c 'kubeconfig-group %g %G' /etc/rancher/k3s/k3s.yaml
  IFS= read -r helix_line </etc/rancher/k3s/config.yaml
  [ "$helix_line" != "$helix_adopted_line" ] || echo adopted-mode
  echo end
else echo absent; fi
