# Runs one test with the pods of start-check-pods.sh, and prints the cause if it fails.

machine=${machine?}
peer=${peer?}
# `running` for the pod on the peer, `dns`, `kubelet`, or the file that both pods download from each other: `small` or `large`.
test=${test?}
domain=${domain?}

. kubectl.sh

fail() { echo "$*" && exit 1; }
pods_on() {
  helix_kubectl -n kube-system get pods -l "helix.infra/check=$machine" --field-selector "spec.nodeName=$1$2" "$3"
}

# `find_pod NODE` sets `pod` and `address`. The test passes if the autoscaler has deleted the peer.
find_pod() {
  found=$(pods_on "$1" ,status.phase=Running '-ojsonpath={range .items[*]}{.metadata.name} {.status.podIP}{end}') || exit
  if [ -z "$found" ]; then
    node=$(helix_kubectl get node "$1" --ignore-not-found -o name) || exit
    [ -n "$node" ] || [ "$1" = "$machine" ] || exit 0
    pods_on "$1" '' --no-headers
    fail "no test pod is running on $1"
  fi
  pod=${found% *} address=${found##* }
  case $address in *:*) address=[$address] ;; esac
}

# `succeeds POD NODE COMMAND` runs a shell command in a pod.
succeeds() {
  result=$(helix_kubectl_within 12 -n kube-system exec "$1" -- sh -c "$3 && echo passed || echo failed") ||
    fail "the API server cannot run a command in the pod on $2"
  [ "$result" = passed ]
}

# `download POD NODE ADDRESS NODE`
download() {
  succeeds "$1" "$2" "timeout 5 wget -q -O /dev/null 'http://$3:8080/$test' 2>/dev/null" ||
    fail "a pod on $2 cannot download a $test file from a pod on $4"
}

find_pod "$peer"
case $test in
dns)
  succeeds "$pod" "$peer" "timeout 8 nslookup 'kubernetes.default.svc.$domain' 2>&1 | grep -q ^Name:" ||
    fail "a pod on $peer cannot resolve kubernetes.default.svc.$domain" ;;
kubelet)
  address=$(pods_on "$machine" '' '-ojsonpath={.items[0].status.hostIP}') || exit
  succeeds "$pod" "$peer" "timeout 8 nc -w 5 '$address' 10250 </dev/null >/dev/null 2>&1" ||
    fail "a pod on $peer cannot connect to port 10250 of $address" ;;
small | large)
  peer_pod=$pod peer_address=$address
  find_pod "$machine"
  download "$pod" "$machine" "$peer_address" "$peer"
  download "$peer_pod" "$peer" "$address" "$machine" ;;
esac
