. request.sh

# `helix_http 127.0.0.1 PORT PATH` prints the body of a plain HTTP response from this host.
#
# It falls back to [::1], where k3s and etcd (port 2381) listen in an IPv6-only cluster (k3s pkg/daemons/config,
# `Loopback`).
helix_http() { helix_request 5 "http://$1:$2$3" || helix_request 5 "http://[::1]:$2$3"; }
