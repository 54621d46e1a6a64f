. request.sh

# `helix_http 127.0.0.1 PORT PATH` prints the body of a plain HTTP answer of this host.
#
# Where a cluster has IPv6 alone, k3s's own listeners, etcd's on 2381 among them, are on [::1] (k3s
# pkg/daemons/config, `Loopback`), so that is asked when nothing answers.
helix_http() { helix_request 5 "http://$1:$2$3" || helix_request 5 "http://[::1]:$2$3"; }
