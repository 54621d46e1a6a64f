"""What flannel publishes when it starts (k3s pkg/agent/flannel/flannel.go). The lab's routes carry the traffic."""

from standin import components, log, paths
from standin import settings as config

SUBNET_FILE = "/run/flannel/subnet.env"


def public_address(settings):
    """The preferred IPv4 address of flannel's interface, whatever `node-ip` is (flannel v0.28 pkg/ip/iface.go)."""
    routes = config.ip("route", "show", "default")
    name = settings["flannel-iface"] or (routes[0]["dev"] if routes else "")
    usable = [one for link in config.ip("address", "show", "dev", name) for one in link["addr_info"]
              if one["family"] == "inet" and not one.get("deprecated")]
    if not usable:
        raise config.SettingsError(f"flannel exited: failed to find IPv4 address for interface {name}")
    return min(usable, key=lambda one: (one["local"].startswith("169.254."), one.get("dynamic", False)))["local"]


def start(settings, api, node, network):
    """Choose the address, publish it on the Node, and then write the subnet file."""
    address = public_address(settings)
    patch = {"metadata": {"annotations": {"flannel.alpha.coreos.com/public-ip": address}}}
    components.retry("Waiting to register flannel network", lambda: api.patch(f"/api/v1/nodes/{node}", patch))
    paths.write(SUBNET_FILE, f"FLANNEL_NETWORK={network}\n", 0o644)
    log.info(f"Wrote flannel subnet file to {SUBNET_FILE}")
