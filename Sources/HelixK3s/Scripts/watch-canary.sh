# `helix_watch_canary NODE UNIT SECONDS KUBECONFIG` succeeds if a healthy node stays healthy for that time: k3s does not
# exit, and the kubelet still renews its lease at the end. Otherwise it prints the reason.
#
# KUBECONFIG is empty on a server. On an agent it is that of the kubelet, which may read its own lease (kubernetes
# plugin/pkg/auth/authorizer/node/node_authorizer.go).
helix_watch_canary() (
  echo "watching canary $1 for $3 s"
  now() { cut -d . -f 1 /proc/uptime; }
  restarts=$(systemctl show -p NRestarts "$2")
  end=$(($(now) + $3))
  while [ "$(now)" -lt "$end" ]; do
    sleep 2
    if [ "$(systemctl show -p NRestarts "$2")" != "$restarts" ] || ! systemctl is-active --quiet "$2"; then
      echo 'k3s exited on the canary'
      exit 1
    fi
  done
  recently=$(($(date +%s) - 40))
  until heartbeat=$(NO_PROXY='*' timeout 15 /usr/local/bin/k3s kubectl ${4:+--kubeconfig "$4"} \
    -n kube-node-lease get lease "$1" \
    -o 'jsonpath={.spec.renewTime}') && [ "$(date -d "$heartbeat" +%s)" -ge "$recently" ]
  do
    if [ "$(now)" -ge "$((end + 20))" ]; then
      echo 'the kubelet on the canary stopped renewing its lease'
      exit 1
    fi
    sleep 2
  done
)
