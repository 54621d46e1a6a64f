"""How a server obtains the cluster's CAs and keys before etcd starts (k3s pkg/cluster/bootstrap.go)."""

import os

from standin import etcd, httpclient, join, jointoken, log, vault
from standin import settings as config

CLOCK_SKEW = 3  # seconds by which a file on disk may be newer than the datastore's
# The settings that must be equal on all servers (k3s pkg/daemons/config/types.go, CriticalControlArgs).
CRITICAL = (
    "cluster-cidr", "cluster-dns", "cluster-domain", "disable-cloud-controller", "disable-helm-controller",
    "disable-network-policy", "egress-selector-mode", "embedded-registry",
    "flannel-backend", "flannel-external-ip", "flannel-ipv6-masq", "secrets-encryption", "secrets-encryption-provider",
    "service-cidr", "supervisor-metrics",
)
PREPARING = "starting kubernetes: preparing server: "


class BootstrapError(Exception):
    """Why the server cannot start, in k3s's words."""


def critical_values(settings):
    """Return what a joining server compares."""
    return {key: settings[key] for key in CRITICAL} | {"disable-service-lb": "servicelb" in settings["disable"]}


def server_password(settings, layout):
    """Return the password in the configured token, or else the one on disk, or None."""
    token = config.token(settings)
    if not token:
        return vault.read_passwd(layout).get("server")
    try:
        parsed = jointoken.parse(token)
    except jointoken.TokenError as problem:
        raise BootstrapError(str(problem)) from None
    if parsed.bootstrap:
        raise BootstrapError("failed to normalize server token; must be in format "
                             "K10<CA-HASH>::<USERNAME>:<PASSWORD> or <PASSWORD>")
    return parsed.password


def load(settings, layout):
    """Reconcile the files on disk with the cluster's. Return the cluster at `server`, if it answers.

    The disk decides first and the settings second: a member with data ignores `cluster-init`.
    """
    if os.path.isdir(layout.wal):
        log.info("Managed etcd cluster bootstrap already complete and initialized")
        return resume(settings, layout)
    if settings["server"]:
        return fetch(settings, layout)
    if not settings["cluster-init"] or settings["datastore-endpoint"]:
        raise BootstrapError("the stand-in has embedded etcd only: start the first server with --cluster-init")
    log.info("Managed etcd cluster initializing")
    return None


def resume(settings, layout):
    """Reconcile with the server that `server` names, or else with a copy of our own data."""
    cluster = None
    if settings["server"] and config.token(settings):
        try:
            cluster = join.trust(settings["server"], config.token(settings))
            reconcile(layout, cluster.get("/v1-k3s/server-bootstrap", "server"))
            log.info("Successfully reconciled with datastore")
            return cluster
        except (join.JoinError, httpclient.HTTPError, httpclient.WireError) as problem:
            if cluster:
                log.warning(f"Unable to reconcile with datastore: {problem}")
    log.info("Starting temporary etcd to reconcile with datastore")
    password = server_password(settings, layout)
    with etcd.temporary(layout) as copy:
        try:
            reconcile(layout, vault.load(copy, password) if password else {})
        except vault.WrongToken as problem:
            raise BootstrapError(f"Failed to reconcile with temporary etcd: {problem}") from None
    return cluster


def fetch(settings, layout):
    """Take over the CAs and keys of the cluster that this server is to join."""
    token = config.token(settings)
    if not token:
        raise BootstrapError(PREPARING + "K3S_TOKEN is required to join a cluster")
    try:
        cluster = join.trust(settings["server"], token)
        if cluster.warning:
            log.warning(cluster.warning)
        log.info("Managed etcd cluster not yet initialized")
        compare_settings(settings, config.token(settings, "agent-token") or token)
        reconcile(layout, cluster.get("/v1-k3s/server-bootstrap", "server"))
    except (join.JoinError, httpclient.HTTPError, httpclient.WireError) as problem:
        raise BootstrapError(f"{PREPARING}{problem}") from None
    return cluster


def compare_settings(settings, agent_token):
    """Refuse to join with other critical settings, or another agent token (compareConfig)."""
    prefix = PREPARING + "failed to validate server configuration: "
    try:
        theirs = join.trust(settings["server"], agent_token).get("/v1-k3s/config", "node")
    except (join.JoinError, httpclient.HTTPError, httpclient.WireError) as problem:
        if config.at_least(32, 3) and not isinstance(problem, join.JoinError):
            log.warning(f"Skipping cluster configuration validation: {problem}")
            return
        raise BootstrapError(f"{prefix}{problem}") from None
    different = [key for key, value in critical_values(settings).items() if value != theirs[key]]
    for key in different:
        log.warning(f"critical configuration mismatched: {key}")
    if different:
        raise BootstrapError(prefix + "critical configuration value mismatch between servers")


def reconcile(layout, data):
    """Overwrite the files that differ from the cluster's, unless one of ours is newer (ReconcileBootstrapData)."""
    mine = vault.files(layout.server)
    changed = [name for name, (_, content) in data.items() if mine.get(name, [0, None])[1] != content]
    newer = [os.path.join(layout.server, name) for name in changed
             if name in mine and mine[name][0] - data[name][0] >= CLOCK_SKEW]
    is_complete = all(os.path.isdir(folder) and os.listdir(folder)
                      for folder in (layout.cred, layout.tls, layout.tls_file("etcd")))
    if newer and is_complete:
        raise BootstrapError(", ".join(newer) + " newer than datastore and could cause a cluster outage. Remove the "
                             "file(s) from disk and restart to be recreated from datastore.")
    if changed:
        log.warning("Updating bootstrap data on disk from datastore")
        vault.write(layout.server, data)
