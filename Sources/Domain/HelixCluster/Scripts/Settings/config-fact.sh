# Prints the entries of config.yaml after a `|`, and `drop-in FILE` and the entries after `:|` for each file of
# config.yaml.d. Then prints `absent`, or the mode and owner of config.yaml and `end`.
: inline

# The inputs of redact.awk.
helix_form=${helix_form?}
helix_declared=${helix_declared?}
# The first line of a file that has kept its mode since its adoption.
helix_adopted_line=${helix_adopted_line?}
# The lines of config.yaml whose keys are always secret, with the names of the secrets as values.
helix_secret_lines=${helix_secret_lines?}

. host-settings.sh
. redact.sh

# Succeeds if version 0.1 wrote config.yaml without a secret argument, so that its single quotes hide nothing.
#
# `AppliedState` has the FNV-1a digest of the content with secrets by name. The first server's digest can be that of the
# file with which it initialized the cluster.
helix_has_plain_arguments() {
  for helix_is_first in 0 1; do
    helix_digest=-3750763034362895579
    for helix_byte in $(named=$helix_secret_lines LC_ALL=C awk -v is_first=$helix_is_first '
      BEGIN { for (n = split(ENVIRON["named"], lines, "\n"); n; n--) { $0 = lines[n]; named[$1] = $0 } }
      is_first && $1 > "cluster-init" && !added++ { print "cluster-init: true" }
      !(is_first && $1 == "server:") { print (($1 in named) ? named[$1] : $0) }' /etc/rancher/k3s/config.yaml | od -An -v -tu1); do
      helix_digest=$(((helix_digest ^ helix_byte) * 1099511628211))
    done
    helix_digest=$(printf %08x $((helix_digest >> 32 & 0xffffffff)) $((helix_digest & 0xffffffff)))
    ! grep -qs "^$helix_digest	.*/k3s-config	" /var/lib/helix-infra/applied || return 0
  done
  return 1
}

helix_read_config && {
  case $helix_config_records in *'	single	'*=*)
    ! helix_has_plain_arguments 2>/dev/null || helix_declared="$helix_declared =plain" ;;
  esac
  helix_report_text "$helix_config_records" "$helix_form" "$helix_declared"
} && if [ -f /etc/rancher/k3s/config.yaml ]; then
  stat -L -c 'mode %a %U
owner %u %g %G' /etc/rancher/k3s/config.yaml
  [ ! -f /etc/rancher/k3s/k3s.yaml ] || stat -L -c 'kubeconfig-group %g %G' /etc/rancher/k3s/k3s.yaml
  IFS= read -r helix_line </etc/rancher/k3s/config.yaml
  [ "$helix_line" != "$helix_adopted_line" ] || echo adopted-mode
  echo end
else echo absent; fi
