# What a user runs without helix-infra, following k3s's documentation, with one SSH login for each command.
# shellcheck shell=bash
# shellcheck disable=SC2154  # project.py sets `servers` and `agents`.

data=/var/lib/rancher/k3s

# on NODE SCRIPT
on() { ssh -F ssh_config "$1" sudo timeout 600 sh -ec "${2@Q}"; }

# together NODES COMMAND…: runs the command with each node as its last argument, in parallel.
together() {
  local node pids=() pid
  for node in $1; do
    "${@:2}" "$node" &
    pids+=($!)
  done
  for pid in "${pids[@]}"; do wait "$pid"; done
}

unit() { if [[ $1 == master* ]]; then echo k3s; else echo k3s-agent; fi; }

# await NODE TIME: waits until the node is ready and has renewed its Lease since then, because the condition can be stale.
await() {
  local renewal="k3s kubectl -n kube-node-lease get lease $1 -o jsonpath={.spec.renewTime}"
  on master-1 "until [ \$(date +%s%N -d \"\$($renewal)\") -gt $2 ] &&
    k3s kubectl wait --for=condition=Ready node/$1; do sleep 0.3; done"
}

# restart SCRIPT NODE: runs the script while k3s is stopped.
restart() {
  local stopped
  stopped=$(on "$2" "systemctl stop $(unit "$2"); date +%s%N; { $1; } >&2; systemctl start $(unit "$2")")
  await "$2" "$stopped"
}

# restart_servers SCRIPT
restart_servers() { for server in $servers; do restart "$1" "$server"; done; }

# restart_all SCRIPT: the script runs only on the servers.
restart_all() {
  restart_servers "$1"
  together "$agents" restart :
}

# upload VERSION NODE
upload() {
  on "$2" 'cd /usr/local/bin; cat >k3s.new; chmod 755 k3s.new; mv k3s.new k3s' <".lab/mirror/$1/k3s"
}

# restore PREFIX: restores the newest snapshot with this name on the first server, and rejoins the others.
restore() {
  local server
  for server in $servers; do on "$server" 'systemctl stop k3s'; done
  restart "sed -i '/^server:/d' /etc/rancher/k3s/config.yaml
    k3s server --cluster-reset --cluster-reset-restore-path \$(ls $data/server/db/snapshots/$1* | tail -n 1)" master-1
  for server in ${servers#master-1}; do
    restart "rm -r $data/server/db; sed -i '/^server:/d' /etc/rancher/k3s/config.yaml
      echo 'server: https://10.77.0.11:6443' >>/etc/rancher/k3s/config.yaml" "$server"
  done
}

# remove_agent NODE: keeps the configuration and the unit for `add_agent`.
remove_agent() {
  on master-1 "k3s kubectl drain --ignore-daemonsets $1"
  on "$1" "systemctl stop k3s-agent; rm -r $data /usr/local/bin/k3s"
  on master-1 "k3s kubectl delete node $1"
}

# add_agent VERSION NODE
add_agent() {
  upload "$1" "$2"
  restart : "$2"
}

read_journal() { on "$1" "journalctl -u $(unit "$1") -n 1000"; }
