#!/bin/sh
# The user data of pool machines: joins the tailnet before k3s starts.
# "task setup:linode" stores a copy with the pool's OAuth client as the secret tailscale-user-data.
set -eu

(umask 077 && echo '@POOL_KEY@?ephemeral=true&preauthorized=true' >/etc/tailscale-key)
if ! command -v tailscale; then
  curl -fsSL --retry 5 -o /run/install-tailscale.sh https://tailscale.com/install.sh
  sh /run/install-tailscale.sh
fi

# Tailscale removes a machine that is offline for long, so each start of k3s checks the login and reads the address again.
mkdir -p /etc/rancher/k3s/config.yaml.d /etc/systemd/system/k3s-agent.service.d /etc/systemd/system/tailscaled.service.d
cat >/usr/local/sbin/tailscale-join <<'END'
#!/bin/sh -e
# node.sh explains these rules for Cilium, and the netfilter mode.
ip rule show pref 5200 | grep -q 0xf00 || ip rule add pref 5200 not fwmark 0/0xf00 lookup 52 protocol kernel
probes='INPUT -i cilium_+ -p udp --dport 41641 -j DROP'
iptables --wait -C $probes 2>/dev/null || iptables --wait -I $probes
# Each "tailscale up" creates an auth key (tailscale/tailscale feature/oauthkey/oauthkey.go).
case $(tailscale status --json --peers=false) in
*'"BackendState": "Running"'*'"Online": true'*) ;;
*) tailscale up --reset --timeout=60s --auth-key=file:/etc/tailscale-key --advertise-tags=tag:k3s-pool \
  --accept-routes --accept-dns=false --netfilter-mode=off ;;
esac
address=$(tailscale ip -4)
printf 'node-ip: %s\nflannel-iface: tailscale0\n' "$address" >/etc/rancher/k3s/config.yaml.d/tailscale.yaml
END
chmod 755 /usr/local/sbin/tailscale-join
cat >/etc/systemd/system/k3s-agent.service.d/tailscale.conf <<'END'
[Unit]
After=tailscaled.service

[Service]
ExecStartPre=-/usr/local/sbin/tailscale-join
END

# A restart of tailscaled, as in its updates, deletes flannel's device, which only a restart of k3s creates again.
cat >/etc/systemd/system/tailscaled.service.d/k3s.conf <<'END'
[Service]
ExecStartPost=-/usr/bin/systemctl --no-block try-restart k3s-agent
END
/usr/local/sbin/tailscale-join
