# Waits until each Service has a ready endpoint. Also succeeds at the time limit, and prints the remaining Services.

# The Services, as NAMESPACE/NAME separated by spaces.
services=${services?}
# The time limit for all Services, in seconds.
limit=${limit?}

. kubectl.sh
deadline=$(($(date +%s) + limit))
for service in $services; do
  until helix_kubectl -n "${service%/*}" get endpointslices -l "kubernetes.io/service-name=${service#*/}" \
    -o jsonpath='{.items[*].endpoints[*].conditions.ready}' | grep -q true; do
    [ "$(date +%s)" -lt "$deadline" ] || { echo "$service has no ready endpoint"; break; }
    sleep 3
  done
done
