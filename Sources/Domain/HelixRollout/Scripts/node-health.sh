# The health checks of a node, shared by restart-k3s.sh and the waits of `HealthGate`.

. node-lease.sh
. service-health.sh

# `helix_agent_is_running UNIT NODE TAINTS KUBECONFIG` also accepts a unit that is still starting while its Node has one
# of the taints; see `K3sCluster.startupTaints`.
helix_agent_is_running() {
  ! helix_service_is_active "$1" || return 0
  [ -n "$3" ] && helix_is_starting "$1" || return 1
  for helix_taint in $(helix_kubectl_within 15 --kubeconfig "$4" get node "$2" -o jsonpath='{.spec.taints[*].key}'); do
    case " $3 " in *" $helix_taint "*) return 0 ;; esac
  done
  return 1
}

helix_api_is_ready() { helix_kubectl_within 15 get --raw /readyz >/dev/null; }

# `helix_node_is_ready NODE HAS_NETWORK VERSION [KUBECONFIG]` succeeds if the node is ready and reports the version.
# An empty version accepts any. It sets `helix_voter` to `voter=` and the status of the EtcdIsVoter condition.
#
# HAS_NETWORK is false if the user installs the network plugin. The node then only has to be registered: it is not
# ready without the plugin, and the plugin is not installed before there are nodes.
helix_node_is_ready() {
  helix_has_network=$2 helix_version=$3
  helix_jsonpath='ready={.status.conditions[?(@.type=="Ready")].status}'
  helix_jsonpath=$helix_jsonpath' voter={.status.conditions[?(@.type=="EtcdIsVoter")].status}'
  [ -z "$helix_version" ] || helix_jsonpath=$helix_jsonpath' version={.status.nodeInfo.kubeletVersion}'
  # shellcheck disable=SC2046  # Each field is one word.
  set -- $(helix_kubectl_within 15 ${4:+--kubeconfig "$4"} get node "$1" -o jsonpath="$helix_jsonpath")
  # shellcheck disable=SC2034  # server-health.sh reads it.
  helix_voter=${2-}
  case ${1-} in
  ready=True) ;;
  ready=False) ! $helix_has_network || return 1 ;;
  *) return 1 ;;
  esac
  [ -z "$helix_version" ] || [ "${3-}" = "version=$helix_version" ]
}
