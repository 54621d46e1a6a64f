# Reads the cluster record from S3, and stores the result: `here`, `moved SITE` or `unknown REASON`.
#
# As a condition of the k3s unit, it fails with a message if another site is active. The timer runs it with the
# argument `leave`; it then taints the nodes and stops a running k3s instead.
#
# Without an answer k3s runs, unless the server is marked as moved: the primary site must work without the internet.
# A record that is missing, undecodable or older than one seen before counts as no answer.

# The site of this server.
here=${here?}

. site-generation.sh
umask 077
found() { printf '%s\n' "$1" >/var/lib/helix-infra/place.new && mv /var/lib/helix-infra/place.new /var/lib/helix-infra/place; }
kubectl() { NO_PROXY='*' timeout 20 /usr/local/bin/k3s kubectl "$@" 2>/dev/null; }
every_node() {
  for node in $(kubectl get nodes -o 'jsonpath={.items[*].metadata.name}'); do
    kubectl taint nodes "$node" "$@" >/dev/null
  done
}

# Not request.sh: only curl can sign a request to S3.
answer=$(curl -K /var/lib/helix-infra/place-request 2>&1)
field() { printf '%s\n' "$answer" | sed -n "s/^  \"$1\" : \"\([^\"]*\)\".*/\1/p"; }
place=
case ${answer##*status } in
200)
  number=$(printf '%s\n' "$answer" | sed -n 's/^  "number" : \([0-9]\{1,18\}\),\{0,1\}$/\1/p')
  stage=$(field stage) highest=$(seen)
  if [ -z "$number" ] || [ -z "$stage" ] || [ -z "$(field place)" ]; then
    answer='the cluster record cannot be decoded (see: helix-infra failover status)'
  elif [ "$number" -lt "${highest:-0}" ]; then
    answer="the cluster record has generation $number, and this server has seen $highest"
    answer="$answer (see: helix-infra failover status)"
  else
    place=$(field place)
    remember "$number"
  fi ;;
404)
  if [ -n "$(seen)" ] || [ -s /etc/rancher/helix-moved ]; then
    answer='the cluster record is missing (see: helix-infra failover status)'
  else
    # The cluster has never had a record.
    place=$here stage=serving
  fi ;;
# S3's error documents can quote the access key, so only their code is kept.
[1-9][0-9][0-9])
  answer="S3 answered ${answer##*status } $(printf '%s' "$answer" | sed -n 's|.*<Code>\([A-Za-z]*\)</Code>.*|\1|p')" ;;
esac

# There is no usable answer.
if [ -z "$place" ] && [ -s /etc/rancher/helix-moved ]; then
  echo "the cluster had moved to $(cat /etc/rancher/helix-moved), and S3 does not say that it is back" >&2
  [ "$1" = leave ]
  exit
fi
if [ -z "$place" ]; then
  found "unknown $(printf '%s' "$answer" | tr -s '[:cntrl:]' ' ')"
  exit 0
fi

# This site is active.
if [ "$place $stage" = "$here serving" ]; then
  rm -f /etc/rancher/helix-moved
  case $(cat /var/lib/helix-infra/place 2>/dev/null) in
  moved*)
    # A site that resumes with its own data still has the taint.
    if [ "$1" = leave ] && kubectl get --raw /readyz >/dev/null; then
      every_node helix.infra/moved-
      found here
    fi ;;
  *) found here ;;
  esac
  exit 0
fi

# Another site is active, or a move is in progress.
to=$(field destination)
[ -n "$to" ] && [ "$to" != "$here" ] || to=$place
found "moved $to"
echo "$to" >/etc/rancher/helix-moved
sync /etc/rancher/helix-moved /etc/rancher 2>/dev/null
echo "the cluster has moved to $to, so k3s does not run here; see: helix-infra failover status" >&2
[ "$1" = leave ] || exit 1
systemctl is-active --quiet k3s.service || exit 0
# Without the taint, agents would keep running their pods.
every_node helix.infra/moved=:NoExecute --overwrite
sleep 30
systemctl stop k3s.service
. clean-network.sh
# See `NetworkCleanup`.
set -- "$@"
[ ! -x /usr/local/bin/k3s-killall.sh ] || helix_kill_pods /usr/local/bin/k3s-killall.sh "$@"
