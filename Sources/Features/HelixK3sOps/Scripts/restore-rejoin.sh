# Prepares a node to join a restored cluster, whose CA hash is on stdin. Prints nothing.

# `server` or `agent`.
role=${role?}
# False for an agent that a restart would downgrade.
may_restart=${may_restart?}

. data-dir.sh
. ca-hash.sh
. ca-history.sh
. verify-binary.sh

if [ "$role" = server ]
then own=$helix_data/server/tls/server-ca.crt
else own=$helix_data/agent/server-ca.crt; fi
service=$(helix_k3s_service "$role").service

read -r wanted
helix_record_restored_ca "$wanted"
[ -s "$own" ] || exit 0
aside=before-restore-$(date +%s)

if [ "$(helix_ca_hash <"$own")" = "$wanted" ]; then
  if [ "$role" = server ]; then
    # k3s does not start with credentials that are newer than the snapshot's (pkg/cluster/bootstrap.go): the keys
    # of Secrets, and passwd after a token rotation. It recreates missing files from the datastore.
    for file in "$helix_data/server/cred/encryption-config.json" \
      "$helix_data/server/cred/encryption-state.json" "$helix_data/server/cred/passwd"; do
      [ ! -f "$file" ] || mv "$file" "$file-$aside"
    done
  elif $may_restart; then
    # The agent registers again, because the snapshot may not contain its node.
    helix_verify_binary || exit 1
    systemctl --no-block restart "$service"
  fi
  exit 0
fi

# The node belonged to another cluster. It keeps those files under another name, and joins like a new machine.
systemctl stop "$service"
[ ! -d "$helix_data/server" ] || mv "$helix_data/server" "$helix_data/server-$aside"
# k3s does not start without the files that its settings name, and its hardening guide puts them in that directory. See
# `FileMarker` and tracked-files.sh.
{
  cut -d ' ' -f 2 /var/lib/helix-infra/k3s-files/*.path || :
  cut -d ' ' -f 1 /var/lib/helix-infra/k3s-tracked-files || :
} 2>/dev/null | sort -u | while read -r file; do
  name=${file#"$helix_data/server/"}
  case $name in /* | tls/* | cred/*) continue ;; esac
  [ -f "$helix_data/server-$aside/$name" ] || continue
  (umask 077 && mkdir -p "${file%/*}") && cp -p "$helix_data/server-$aside/$name" "$file" || exit
done || exit
mkdir -m 700 "$helix_data/agent/$aside"
for file in "$helix_data/agent/"*.crt "$helix_data/agent/"*.key \
  "$helix_data/agent/"*.kubeconfig
do [ ! -f "$file" ] || mv "$file" "$helix_data/agent/$aside/"; done
