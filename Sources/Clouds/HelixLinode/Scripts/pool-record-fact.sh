# Prints `record JSON` with a list that contains the pools' ConfigMap if it exists; nothing if the API does not respond.

name=${name?}

. admin-request.sh
. kubectl.sh

# With another data directory, kubectl sends the request.
# shellcheck disable=SC2034
helix_data=/var/lib/rancher/k3s
path="/api/v1/namespaces/kube-system/configmaps?fieldSelector=metadata.name=$name&pretty=false"
helix_find_server
# shellcheck disable=SC2154  # local-server.sh sets helix_url.
if list=$(helix_admin_request "$helix_url$path") || { helix_served && list=$(helix_kubectl get --raw "$path"); }; then
  printf 'record %s\n' "$list"
fi
