. data-dir.sh
. http.sh

# Shell functions that call etcd and read its responses.
#
# `helix_etcd_api PATH JSON [SECONDS]` prints the response. The API is on port 2382, and in older versions on the
# client port (k3s pkg/etcd/etcd.go, `listenClientHTTPURLs`); in an IPv6 cluster it is on [::1].
#
# `helix_fields KEY…` reads JSON and prints one line for each object that has the first key: the values of the
# keys, and `-` for a missing one. It drops all whitespace, because from etcd 3.6 the spacing differs from build to
# build (protobuf-go internal/encoding/json/encode.go).
helix_etcd_api() {
  for helix_port in 2382 2379; do
    for helix_host in 127.0.0.1 '[::1]'; do
      helix_request "${3:-10}" "https://$helix_host:$helix_port/v3/$1" "$helix_data/server/tls/etcd" "$2" && return
    done
  done
  return 1
}
helix_fields() {
  tr -d ' \t\r\n' | tr '{' '\n' | awk -v names="$*" '
    function value(name,  text) {
      if (!match($0, "\"" name "\":\"?[^\",}]+")) return "-"
      text = substr($0, RSTART, RLENGTH); sub(/^"[^"]*":"?/, "", text)
      return text
    }
    BEGIN { count = split(names, keys, " ") }
    value(keys[1]) != "-" { for (i = 1; i <= count; i++) printf "%s%s", value(keys[i]), (i < count ? " " : "\n") }'
}
