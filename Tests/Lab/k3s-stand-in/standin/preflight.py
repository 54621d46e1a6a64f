"""The settings that make k3s exit before it starts any component. CHECKS.md lists them."""

import ipaddress
import os
import re

from standin import paths
from standin import settings as config
from standin.settings import SettingsError


def check(settings, role):
    """Raise SettingsError for settings with which a `server` or an `agent` does not start."""
    if role == "server":
        _check_server(settings)
    else:
        _check_agent(settings)
    config.node_addresses(settings)
    config.valid_addresses(settings, "node-external-ip")  # pkg/agent/config/config.go, get
    if role == "server" and not settings["cluster-reset"]:
        check_node(settings, settings)


def _check_agent(settings):
    """pkg/cli/agent/agent.go, Run."""
    certificate = os.path.join(paths.Layout(settings["data-dir"]).agent, "client-kubelet.crt")
    if not config.token(settings) and not os.path.exists(certificate):
        raise SettingsError("--token is required")
    if not settings["server"]:
        raise SettingsError("--server is required")


def _check_server(settings):
    """pkg/cli/server/server.go, run."""
    if config.at_least(32, 3) and (settings["cluster-reset"] or not settings["etcd-disable-snapshots"]):
        for key in ["etcd-snapshot-reconcile-interval"] + ["etcd-s3-timeout"] * settings["etcd-s3"]:
            if settings[key] <= 0:
                raise SettingsError(f"{key} must be greater than 0s")
    _check_networks(settings)
    if settings["egress-selector-mode"] not in ("agent", "cluster", "pod", "disabled"):
        raise SettingsError(f"invalid egress-selector-mode {settings['egress-selector-mode']}")
    # pkg/daemons/control/deps/deps.go, genEncryptionConfigAndState
    if settings["secrets-encryption"] and settings["secrets-encryption-provider"] not in ("aescbc", "secretbox"):
        raise SettingsError(f"unsupported secrets-encryption-provider {settings['secrets-encryption-provider']}")
    _check_reset(settings)


def _check_networks(settings):
    _networks(settings, "cluster-cidr")
    services = _networks(settings, "service-cidr")
    ports = re.fullmatch(r"(\d+)(?:([-+])(\d+))?", settings["service-node-port-range"].strip())
    last = ports and int(ports[3] or ports[1]) + (int(ports[1]) if ports[2] == "+" else 0)
    if not ports or not int(ports[1]) <= last <= 65535:
        raise SettingsError(f"invalid port range {settings['service-node-port-range']}")
    if "cluster-dns" not in settings.values and any(network.num_addresses <= 10 for network in services):
        raise SettingsError("cannot configure default cluster-dns address")
    for text in settings["cluster-dns"]:
        try:
            ipaddress.ip_address(text)
        except ValueError:
            raise SettingsError(f"invalid cluster-dns address {text}") from None


def _networks(settings, key):
    found = []
    for text in settings[key]:
        try:
            found.append(ipaddress.ip_network(text if "/" in text else "", strict=False))
        except ValueError:
            raise SettingsError(f"invalid {key} {text}: invalid CIDR address: {text}") from None
    return found


def _check_reset(settings):
    restores, token = settings["cluster-reset-restore-path"], paths.Layout(settings["data-dir"]).token_file("token")
    if restores and not settings["cluster-reset"]:
        raise SettingsError("invalid flag use; --cluster-reset required with --cluster-reset-restore-path")
    if settings["cluster-reset"] and settings["server"]:
        raise SettingsError("cannot perform cluster-reset while server URL is set - remove server from configuration "
                            "before resetting")
    if restores and not settings["token"] and not os.path.exists(token):  # token-file does not count
        raise SettingsError(f"{token} does not exist, please pass --token to complete the restoration")


def check_node(settings, cluster):
    """Check a node against the servers' settings, which an agent has from /v1-k3s/config (pkg/agent/run.go, run)."""
    pods, services, addresses = cluster["cluster-cidr"], cluster["service-cidr"], config.node_addresses(settings)
    rule = "must share the same IP version (IPv4, IPv6 or dual-stack)"
    if _families(pods) != _families(services) or _families(pods[:1]) != _families(services[:1]):
        raise SettingsError(f"cluster-cidr: [{' '.join(pods)}] and service-cidr: [{' '.join(services)}], {rule}")
    if not _families(pods) <= _families(addresses):
        raise SettingsError(f"cluster-cidr: [{' '.join(pods)}] and node-ip: [{' '.join(addresses)}], {rule}")
    if cluster["embedded-registry"] and (settings["docker"] or settings["container-runtime-endpoint"]):
        raise SettingsError("embedded registry mirror requires embedded containerd")
    if settings["default-runtime"]:  # pkg/agent/containerd/config_linux.go; lab nodes have no additional runtime
        raise SettingsError(f"default runtime {settings['default-runtime']} was not found")
    if cluster["flannel-backend"] != "none":
        _check_flannel(settings, cluster["flannel-backend"])


def _check_flannel(settings, backend):
    """pkg/agent/flannel/{setup,flannel}.go; the interface is looked up in pkg/agent/config/config.go, get."""
    if backend not in ("vxlan", "host-gw", "wireguard-native"):
        raise SettingsError(f"Cannot configure unknown flannel backend '{backend}'")
    interface = settings["flannel-iface"]
    if interface and not config.ip("link", "show", "dev", interface):
        raise SettingsError(f"unable to find interface {interface}: route ip+net: no such network interface")
    if not interface and not config.ip("route", "show", "default"):
        raise SettingsError("flannel exited: failed to get default interface: Unable to find default route")


def _families(texts):
    return {":" in text for text in texts}
