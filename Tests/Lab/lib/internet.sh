# shellcheck shell=bash
# The other side of NAT: a namespace that routes between the site and the cloud's machines. It has no way out either.

readonly TAILSCALE_DOUBLE=$LAB_HOME/../Support/Doubles/Tailscale

internet_namespace() { node_namespace internet; }

# plug_into_internet LINK NAMESPACE INTERFACE ADDRESS: every host has its own link, so all its traffic is routed.
plug_into_internet() {
  local internet
  internet=$(internet_namespace)
  ip -netns "$internet" link show "$1" >/dev/null 2>&1 ||
    ip -netns "$internet" link add "$1" type veth peer name "$3" netns "$2"
  ip -netns "$internet" link set "$1" up
  ip -netns "$internet" route replace "$4/32" dev "$1"
  ip -netns "$2" address replace "$4/32" dev "$3"
  ip -netns "$2" link set "$3" up
  ip -netns "$2" route replace default via "$INTERNET_ADDRESS" dev "$3" onlink
}

# ensure_internet: makes the controller a NAT router that accepts no inbound connection.
ensure_internet() {
  local internet
  internet=$(internet_namespace)
  ensure_namespace "$internet"
  ip -netns "$internet" address replace "$INTERNET_ADDRESS/32" dev lo
  # Packets for private addresses are dropped, not refused.
  ip -netns "$internet" route replace blackhole default
  nsenter --net="/run/netns/$internet" sysctl --quiet net.ipv4.ip_forward=1
  plug_into_internet site "$(controller_namespace)" wan "$SITE_ADDRESS"
  in_controller nft --file - <<'END'
table ip router
delete table ip router
table ip router {
  chain outbound { type nat hook postrouting priority srcnat; oifname wan masquerade; }
  chain inbound { type filter hook prerouting priority mangle; iifname wan ct state != { established, related } drop; }
}
END
}

ensure_internet_services() {
  SERVICE_NAMESPACE=$(internet_namespace) start_service public-mirror \
    python3 -u "$LAB_HOME/programs/mirror-server" "$INTERNET_ADDRESS" "$MIRROR_PORT" "$DIR/mirror"
  SERVICE_NAMESPACE=$(internet_namespace) start_service tailnet \
    python3 -u "$TAILSCALE_DOUBLE/control" "$INTERNET_ADDRESS" "$DIR/tailnet-policy"
  await_service public-mirror "$INTERNET_ADDRESS" "$MIRROR_PORT"
  await_service tailnet "$INTERNET_ADDRESS" 80
}

remove_internet() {
  kill_recorded_group "$(service_record public-mirror)"
  kill_recorded_group "$(service_record tailnet)"
  remove_namespace "$(internet_namespace)"
}

# prepare_for_nat NODE ROOT: installs the doubles of Tailscale and Cilium, and makes the k3s stand-in use VXLAN.
prepare_for_nat() {
  install -t "$2/usr/bin" "$TAILSCALE_DOUBLE"/{tailscale,tailscaled} "$TAILSCALE_DOUBLE/../cilium-datapath"
  install -m 0644 -t "$2/etc/systemd/system" "$TAILSCALE_DOUBLE/tailscaled.service"
  ln -s ../tailscaled.service "$2/etc/systemd/system/multi-user.target.wants/"
  touch "$2/etc/lab-vxlan"
  [[ $1 != cloud-* ]] || echo "nameserver $INTERNET_ADDRESS" >"$2/etc/resolv.conf"
}
