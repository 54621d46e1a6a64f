# Prints what a cluster uses that an upgrade removes or replaces. Without an upgrade, it sends no request to the API.
#
#     deprecated LABELS              a deprecated API that a client has requested
#     gateway-api NAMESPACE/RELEASE  the Gateway API CRDs exist; the names are empty unless Helm installed them
#     traefik-nginx                  Traefik's values have the former name of the ingress-nginx provider
#     upgrade-plan ROW               a Plan of system-upgrade-controller, as `ForeignUpgradePlans` reads it

# The desired k3s version.
helix_wanted=${helix_wanted?}
helix_reads_gateway=${helix_reads_gateway?}
helix_reads_traefik=${helix_reads_traefik?}
# The jsonpath of the Plans; empty if they are not needed.
helix_plan_rows=${helix_plan_rows?}

. kubectl.sh

helix_minor_upgrade() {
  # The metrics are many megabytes.
  helix_kubectl get --raw /metrics |
    sed -n 's/^apiserver_requested_deprecated_apis{\(.*\)} 1.*/deprecated \1/p' | sort -u
  "$helix_reads_gateway" || return 0
  helix_release='.metadata.annotations.meta\.helm\.sh/release'
  helix_kubectl get customresourcedefinitions gateways.gateway.networking.k8s.io --ignore-not-found \
    -o jsonpath="gateway-api {$helix_release-namespace}/{$helix_release-name}"'{"\n"}' || :
}

helix_any_upgrade() {
  # Most clusters do not have this resource type.
  [ -z "$helix_plan_rows" ] ||
    helix_kubectl get plans.upgrade.cattle.io --all-namespaces -o jsonpath="$helix_plan_rows" 2>/dev/null || :
  "$helix_reads_traefik" || return 0
  # The values may contain secrets, so they stay on the host.
  if helix_kubectl -n kube-system get helmchartconfigs.helm.cattle.io traefik --ignore-not-found \
    -o jsonpath='{.spec.values}{"\n"}{.spec.valuesContent}' | grep -q '^[^#]*kubernetesIngressNginx'
  then echo traefik-nginx; fi
}

if helix_served; then
  case $(timeout 10 /usr/local/bin/k3s --version 2>/dev/null) in
  "k3s version $helix_wanted "*) ;;
  "k3s version ${helix_wanted%.*}."*) helix_any_upgrade ;;
  *) helix_minor_upgrade; helix_any_upgrade ;;
  esac
fi
