"""The flags of k3s's commands, read from the command line, the config files and the environment, in that order."""

import glob
import ipaddress
import json
import os
import re
import socket
import subprocess
import time

from standin import log, paths
from standin.version import VERSION

TEXT, FLAG, NUMBER, DURATION, LIST = "text", "flag", "number", "duration", "list"
ADDRESSES = "addresses"  # a list that k3s also splits at commas


def _typed(**names):
    return {name: kind for kind, words in names.items() for name in words.split()}


# k3s pkg/cli/cmds/{agent,server,etcd_snapshot,secrets_encrypt,token,certs}.go, as of v1.29.4 and the entries of SINCE.
COMMON = _typed(flag="debug alsologtostderr", text="config log data-dir token server")
NODE = COMMON | _typed(
    flag="""disable-default-registry-endpoint docker enable-pprof nonroot-devices prefer-bundled-bin
        protect-kernel-defaults rootless selinux with-node-id""",
    number="lb-server-port v",
    text="""bind-address container-runtime-endpoint default-runtime flannel-cni-conf flannel-conf flannel-iface
        image-credential-provider-bin-dir image-credential-provider-config image-service-endpoint node-name pause-image
        private-registry resolv-conf snapshotter token-file vmodule vpn-auth vpn-auth-file""",
    list="airgap-extra-registry kube-proxy-arg kubelet-arg node-label node-taint",
    addresses="node-external-dns node-external-ip node-internal-dns node-ip")
SNAPSHOTS = _typed(
    flag="etcd-s3 etcd-s3-insecure etcd-s3-skip-ssl-verify etcd-snapshot-compress",
    number="etcd-s3-retention etcd-snapshot-retention", duration="etcd-s3-timeout",
    text="""etcd-s3-access-key etcd-s3-bucket etcd-s3-bucket-lookup-type etcd-s3-config-secret etcd-s3-endpoint
        etcd-s3-endpoint-ca etcd-s3-folder etcd-s3-proxy etcd-s3-region etcd-s3-secret-key etcd-s3-session-token
        etcd-snapshot-dir""")
FLAGS = {
    "agent": NODE | _typed(flag="disable-apiserver-lb"),
    "server": NODE | SNAPSHOTS | _typed(
        flag="""cluster-init cluster-reset disable-agent disable-apiserver disable-cloud-controller
            disable-controller-manager disable-etcd disable-helm-controller disable-kube-proxy disable-network-policy
            disable-scheduler embedded-registry etcd-disable-snapshots etcd-expose-metrics flannel-external-ip
            flannel-ipv6-masq secrets-encryption supervisor-metrics tls-san-security""",
        number="advertise-port https-listen-port", duration="etcd-snapshot-reconcile-interval",
        text="""advertise-address agent-token agent-token-file cluster-domain cluster-reset-restore-path
            datastore-cafile datastore-certfile datastore-endpoint datastore-keyfile default-local-storage-path
            egress-selector-mode etcd-snapshot-name etcd-snapshot-schedule-cron flannel-backend helm-job-image
            secrets-encryption-provider service-node-port-range servicelb-namespace system-default-registry
            write-kubeconfig write-kubeconfig-group write-kubeconfig-mode""",
        list="""etcd-arg kube-apiserver-arg kube-cloud-controller-arg kube-cloud-controller-manager-arg
            kube-controller-arg kube-controller-manager-arg kube-scheduler-arg""",
        addresses="cluster-cidr cluster-dns disable etcd-snapshot-restrictions service-cidr tls-san"),
    "etcd-snapshot": COMMON | SNAPSHOTS | _typed(text="name node-name etcd-server etcd-token"),
    "secrets-encrypt": _typed(text="data-dir token server output"),
    "certificate": COMMON | _typed(text="path"),
    "token": _typed(text="data-dir description", duration="ttl"),
}

# The (minor, patch) that introduced a flag; a command's own entry takes precedence.
SINCE = {
    "supervisor-metrics": (30, 2), "write-kubeconfig-group": (30, 2),
    "agent bind-address": (30, 2), "agent enable-pprof": (30, 2),
    "etcd-s3-config-secret": (30, 3), "etcd-s3-proxy": (30, 3), "etcd-server": (30, 3), "etcd-token": (30, 3),
    "node-external-dns": (31, 4), "node-internal-dns": (31, 4), "nonroot-devices": (31, 3),
    "etcd-s3-session-token": (32, 2), "etcd-snapshot-reconcile-interval": (32, 3),
    "secrets-encryption-provider": (33, 0), "etcd-s3-bucket-lookup-type": (33, 1), "etcd-s3-retention": (33, 4),
    "etcd-snapshot-restrictions": (34, 13),
}
REMOVED = {"etcd-snapshot server": (30, 3), "etcd-snapshot token": (30, 3)}

ALIASES = {"c": "config", "t": "token", "s": "server", "d": "data-dir", "i": "node-ip", "l": "log"}
OWN_ALIASES = {
    "server": {"o": "write-kubeconfig"}, "secrets-encrypt": {"o": "output"},
    "etcd-snapshot": {"dir": "etcd-snapshot-dir"} | {name.removeprefix("etcd-"): name for name in SNAPSHOTS
                                                     if name != "etcd-snapshot-dir"},
}

ENVIRONMENT = {
    "token": "K3S_TOKEN", "token-file": "K3S_TOKEN_FILE", "server": "K3S_URL",
    "agent-token": "K3S_AGENT_TOKEN", "agent-token-file": "K3S_AGENT_TOKEN_FILE",
    "node-name": "K3S_NODE_NAME", "data-dir": "K3S_DATA_DIR", "cluster-init": "K3S_CLUSTER_INIT",
    "cluster-reset": "K3S_CLUSTER_RESET", "write-kubeconfig": "K3S_KUBECONFIG_OUTPUT",
    "write-kubeconfig-mode": "K3S_KUBECONFIG_MODE", "debug": "K3S_DEBUG", "datastore-endpoint": "K3S_DATASTORE_ENDPOINT",
    "etcd-s3-access-key": "AWS_ACCESS_KEY_ID", "etcd-s3-secret-key": "AWS_SECRET_ACCESS_KEY",
}

DEFAULTS = {
    "config": "/etc/rancher/k3s/config.yaml", "data-dir": "/var/lib/rancher/k3s",
    "write-kubeconfig": "/etc/rancher/k3s/k3s.yaml", "write-kubeconfig-mode": "600",
    "https-listen-port": 6443, "cluster-cidr": ["10.42.0.0/16"], "service-cidr": ["10.43.0.0/16"],
    "cluster-domain": "cluster.local", "flannel-backend": "vxlan", "egress-selector-mode": "agent",
    "service-node-port-range": "30000-32767", "secrets-encryption-provider": "aescbc", "tls-san-security": True,
    "etcd-snapshot-reconcile-interval": 600, "etcd-s3-endpoint": "s3.amazonaws.com", "etcd-s3-region": "us-east-1",
    "etcd-s3-timeout": 300, "etcd-s3-retention": 5, "name": "on-demand", "ttl": 86400,
}
SECONDS = {"ns": 1e-9, "us": 1e-6, "ms": 1e-3, "s": 1, "m": 60, "h": 3600}


class SettingsError(Exception):
    """An error that makes k3s exit, with k3s's message."""


class Settings:
    """The merged values; a flag that is not set has its default or the zero value of its type."""

    def __init__(self, keys, values):
        self.keys = keys
        self.values = values

    def __getitem__(self, key):
        if key in self.values:
            return self.values[key]
        if key == "cluster-dns":
            return [str(ipaddress.ip_network(cidr, strict=False)[10]) for cidr in self["service-cidr"]]
        kind = self.keys.get(key) or FLAGS["server"].get(key, TEXT)
        return DEFAULTS.get(key, {TEXT: "", FLAG: False, NUMBER: 0, DURATION: 0}.get(kind, []))


def at_least(minor, patch):
    """Whether this artifact is v1.MINOR.PATCH or later.

    Backports need no entry: of the versions that the lab can install, a higher one is always more recent.
    """
    return tuple(map(int, re.match(r"v1\.(\d+)\.(\d+)", VERSION).groups())) >= (minor, patch)


def has_backport(*releases: tuple[int, int]) -> bool:
    """Whether this artifact has a change, given the first (minor, patch) that has it for each minor version."""
    minor = int(VERSION.split(".")[1])
    return minor > max(releases)[0] or any(first[0] == minor and at_least(*first) for first in releases)


def is_current() -> bool:
    """Whether a stale Node address makes this version exit. Older ones are spared the waits that lead to it."""
    return has_backport((30, 14), (31, 10), (32, 6), (33, 2))


def flags_of(command):
    """The flags that a command has in this version."""
    return {name: kind for name, kind in FLAGS[command].items()
            if at_least(*SINCE.get(f"{command} {name}", SINCE.get(name, (0, 0))))
            and not at_least(*REMOVED.get(f"{command} {name}", (99, 0)))}


def load(command, arguments, environ=os.environ):
    """Parse a command's flags. k3s inserts the config's keys as flags before them (pkg/configfilearg/parser.go)."""
    keys = flags_of(command)
    aliases = ALIASES | OWN_ALIASES.get(command, {})
    given = list(parse_flags(keys, aliases, arguments))
    if command in ("server", "agent", "etcd-snapshot"):
        given[:0] = [(name, value) for name, value in read_config(config_path(given, environ))
                     if is_known(name, aliases.get(name, name) in keys, command)]
    texts, forms = {}, {}
    for name, value in given:
        key = aliases.get(name, name)
        if forms.setdefault(key, name) != name:  # urfave/cli, normalizeFlags
            raise SettingsError(f"Cannot use two forms of the same flag: {name} {forms[key]}")
        texts.setdefault(key, []).append(value)
    inherited = {key: [environ[name]] for key, name in ENVIRONMENT.items() if key in keys and environ.get(name)}
    return Settings(keys, {key: convert(keys[key], key, values) for key, values in (inherited | texts).items()})


def config_path(flags, environ):
    """The config file that the environment or a flag names, or None (findConfigFileFlag)."""
    return environ.get("K3S_CONFIG_FILE") or next((value for name, value in flags if name in ("config", "c")), None)


def load_or_exit(command, arguments):
    """Load the settings, or exit as k3s does."""
    try:
        return load(command, arguments)
    except SettingsError as problem:
        log.fatal(str(problem))


def is_known(name, known, command):
    """Unknown keys of the config are skipped, except by agents (pkg/configfilearg/defaultparser.go, ValidFlags)."""
    if not known and command == "agent":
        raise SettingsError(f"flag provided but not defined: -{name}")
    if not known:
        log.warning(f"Unknown flag --{name} found in config.yaml, skipping\n")
    return known


def parse_flags(keys, aliases, arguments):
    """Yield (name, value) for `--key value`, `--key=value` and bare Boolean flags."""
    words = list(arguments)
    while words:
        word = words.pop(0)
        if not word.startswith("-"):
            raise SettingsError("this command does not take any arguments")
        name, equals, value = word.lstrip("-").partition("=")
        kind = keys.get(aliases.get(name, name))
        if not kind:
            raise SettingsError(f"flag provided but not defined: -{name}")
        if not equals and kind != FLAG and not words:
            raise SettingsError(f"flag needs an argument: -{name}")
        yield name, value if equals else "true" if kind == FLAG else words.pop(0)


def read_config(named):
    """(key, value) of config.yaml, then config.yaml.d by file name: the last one wins, and `key+` appends."""
    import yaml
    path = named or DEFAULTS["config"]
    files = [path] * os.path.exists(path) + sorted(glob.glob(path + ".d/*.yaml") + glob.glob(path + ".d/*.yml"))
    if named and not files:
        raise SettingsError(f"stat {path}: no such file or directory")
    merged = {}
    for file in files:
        try:
            data = yaml.load(paths.read(file), getattr(yaml, "CSafeLoader", yaml.SafeLoader)) or {}
        except yaml.YAMLError as problem:
            raise SettingsError(f"yaml: {problem}") from None
        if not isinstance(data, dict):
            raise SettingsError("yaml: unmarshal errors: cannot unmarshal into yaml.MapSlice")
        for key, value in data.items():
            name = key.removesuffix("+")
            merged[name] = (merged.get(name, []) if key != name else []) + (value if isinstance(value, list) else [value])
    return [(key, str(value).lower() if isinstance(value, bool) else "" if value is None else str(value))
            for key, values in merged.items() for value in values]


def convert(kind, key, values):
    """Parse the values of one flag as Go's flag package does; a duration is in seconds."""
    if kind in (LIST, ADDRESSES):
        return values if kind == LIST else [part for value in values for part in value.split(",")]
    last = values[-1]
    if kind == FLAG:
        if last not in ("1", "t", "T", "true", "True", "TRUE", "0", "f", "F", "false", "False", "FALSE"):
            raise SettingsError(f'invalid boolean value "{last}" for -{key}: parse error')
        return last[0] in "1tT"
    part = r"(\d+\.?\d*|\.\d+)(ns|us|ms|s|m|h)"
    if not re.fullmatch({NUMBER: r"[-+]?\d+", DURATION: f"0|({part})+", TEXT: "(?s).*"}[kind], last):
        raise SettingsError(f'invalid value "{last}" for flag -{key}: parse error')
    if kind == DURATION:
        return sum(float(number) * SECONDS[unit] for number, unit in re.findall(part, last))
    return int(last) if kind == NUMBER else last


def token(settings, key="token"):
    """The token; a file takes precedence, and k3s waits four minutes for it (pkg/util/file.go, ReadFile)."""
    path = settings[key + "-file"]
    if not path:
        return settings[key]
    for _ in range(120):
        if (text := paths.read(path)) is not None:
            return text.strip()
        log.info(f"Waiting for {path} to be available\n")
        time.sleep(2)
    raise SettingsError("Timeout while trying to read the file")


# --- the node's identity (pkg/util/net.go) ----------------------------------------------------

def node_name(settings):
    """`node-name` or the host name, in lower case."""
    return (settings["node-name"] or socket.gethostname()).lower()


def node_address(settings):
    """The node's first address."""
    return node_addresses(settings)[0]


def node_addresses(settings):
    """`node-ip`, else the addresses of `flannel-iface`, else those of the interface with the default route."""
    if settings["node-ip"]:
        return valid_addresses(settings, "node-ip")
    if name := settings["flannel-iface"]:
        prefix = f"interface {name} does not have a correct global unicast ip"
        links = ip("address", "show", "dev", name)
        if not links:
            raise SettingsError(f"{prefix}: route ip+net: no such network interface")
        if "UP" not in links[0]["flags"]:
            raise SettingsError(f"{prefix}: the interface {name} is not up")
        v4, v6 = global_addresses(links[0])
        if len(v4) > 1:
            raise SettingsError(f"{prefix}: multiple global unicast addresses defined for {name}, please set ip from "
                                f"one of [{' '.join(v4)}]")
        if not v4 + v6:
            raise SettingsError(f"{prefix}: can't find ip for interface {name}")
        return v4 + v6[:1]
    # ChooseHostInterface of k8s.io/apimachinery/pkg/util/net.
    routes = ip("route", "show", "default")
    if not routes:
        raise SettingsError('no default routes found in "/proc/net/route" or "/proc/net/ipv6_route"')
    v4, v6 = global_addresses(ip("address", "show", "dev", routes[0]["dev"])[0])
    return v4[:1] + (v6[:1] if v6 and ip("-6", "route", "show", "default") else [])


def valid_addresses(settings, key):
    """The IP addresses of a flag (ParseStringSliceToIPs)."""
    for text in settings[key]:
        try:
            ipaddress.ip_address(text)
        except ValueError:
            raise SettingsError(f"invalid {key}: invalid ip format '{text}'") from None
    return settings[key]


def global_addresses(link):
    """The IPv4 and the IPv6 addresses of an interface that are neither loopback nor link-local."""
    found = [ipaddress.ip_address(one["local"]) for one in link["addr_info"]]
    return ([str(one) for one in found if one.version == version and not one.is_loopback and not one.is_link_local]
            for version in (4, 6))


def ip(*arguments):
    """The rows that `ip` prints; none for an interface that does not exist."""
    return json.loads(subprocess.run(["ip", "-json", *arguments], capture_output=True).stdout or "[]")
