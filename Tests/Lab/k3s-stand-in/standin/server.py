"""`k3s server`: the order in which a server starts (k3s pkg/cli/server/server.go, pkg/cluster/cluster.go)."""

import functools
import os
import signal
import threading

from standin import (
    addons,
    agent,
    bootstrap,
    cloud,
    components,
    controlplane,
    credentials,
    deploy,
    encryption,
    etcd,
    frontdoor,
    kubeconfig,
    log,
    members,
    node,
    nodepassword,
    paths,
    preflight,
    reset,
    snapshot,
    supervisor,
    timing,
    vault,
)
from standin import settings as config
from standin.version import VERSION, minor


def start(settings, layout):
    """Start everything, and report READY when etcd and the API server are. The node may register later."""
    was_reset = os.path.exists(layout.reset_flag)
    cluster = bootstrap.load(settings, layout)
    runtime = supervisor.Runtime(settings, layout, credentials.generate(settings, layout))
    paths.remove(layout.reset_flag)
    listen(runtime)
    manager = start_etcd(runtime, cluster)
    runtime.api = controlplane.start_api_server(settings, layout)
    log.info("Kube API server is now running")
    controlplane.start_controllers(settings, layout)
    write_kubeconfig(settings, layout)
    if was_reset:
        nodepassword.delete(runtime.api, runtime.node_name)
    manager.compete(was_reset)
    if cloud.is_enabled(settings):
        components.in_background(cloud.run, runtime.api)
    components.in_background(start_node, runtime)
    components.in_background(mark_node, runtime)
    components.in_background(nodepassword.follow_deleted_nodes, runtime.api, lambda: manager.is_leader)
    components.in_background(snapshot.start, runtime)
    components.in_background(encryption.start, runtime)
    components.in_background(deploy.run, runtime.api, settings, layout, runtime.node_name)
    addons.start(functools.partial(controlplane.connect, settings, layout), settings, runtime.node_name,
                 lambda: manager.is_leader)
    log.info("k3s is up and running")
    components.notify_ready()


def listen(runtime):
    """Open the supervisor's port."""
    settings = runtime.settings
    try:
        frontdoor.FrontDoor(runtime, controlplane.api_port(settings)).listen(
            settings["bind-address"] or "0.0.0.0", settings["https-listen-port"])
    except OSError as problem:
        log.fatal(f"{bootstrap.PREPARING}init cluster datastore and https: listen tcp "
                  f":{settings['https-listen-port']}: bind: {os.strerror(problem.errno).lower()}")


def start_etcd(runtime, cluster):
    """Start, join or resume the etcd cluster, and wait until this member votes."""
    settings, layout = runtime.settings, runtime.layout
    # With `cluster-init`, a removed server then starts a second cluster.
    if os.path.exists(layout.tombstone):
        log.info("tombstone file has been detected, removing data dir to rejoin the cluster")
        etcd.set_aside(layout, "backup")
    is_joining = cluster and not os.path.isdir(layout.wal)
    etcd.start(settings, layout, members.join(cluster, settings, layout) if is_joining else {})
    manager = members.Manager(runtime)
    components.in_background(manager.run)

    def test():
        etcd.test(runtime.etcd, settings, layout)
        if not vault.load(runtime.etcd, runtime.password):
            vault.save(runtime.etcd, runtime.password, vault.files(layout.server))
    components.retry("Failed to test data store connection", test, errors=(etcd.NotReady,))
    log.info("ETCD server is now running")
    return manager


def local_url(settings):
    """Return the URL at which this host reaches its supervisor."""
    address = settings["bind-address"] or "127.0.0.1"
    return f"https://{f'[{address}]' if ':' in address else address}:{settings['https-listen-port']}"


def write_kubeconfig(settings, layout):
    """Write the administrator's kubeconfig."""
    path = kubeconfig.write(settings["write-kubeconfig"], local_url(settings), layout.tls_file("server-ca.crt"),
                            layout.tls_file("client-admin"), int(settings["write-kubeconfig-mode"], 8))
    log.info(f"Wrote kubeconfig {path}")


def start_node(runtime):
    """Run this server's own node."""
    settings, layout = runtime.settings, runtime.layout
    # A server runs the same agent code, which retries (k3s pkg/agent/run.go).
    cluster = agent.trust(local_url(settings), paths.read(layout.token_file("agent-token")).strip())
    node.Node(settings, layout, controlplane.api_port(settings)).start(cluster, timing.SERVER_RUNTIME_POLL)


def mark_node(runtime):
    """Mark this server's Node as a control-plane node with an etcd member, whatever the state of its network."""
    settings, layout = runtime.settings, runtime.layout
    # k3s pkg/server/server.go, setNodeLabelsAndAnnotations, and pkg/etcd/metadata_controller.go.
    roles = ["control-plane", "etcd", *(["master"] if minor(VERSION) < (1, 34) else [])]
    patch = {"metadata": {
        "finalizers": [members.FINALIZER], "labels": {f"node-role.kubernetes.io/{role}": "true" for role in roles},
        "annotations": {members.NAME: etcd.member_name(settings, layout), members.ADDRESS: runtime.address}}}
    components.retry("Waiting for control-plane node startup", lambda: runtime.api.json(
        "PATCH", f"/api/v1/nodes/{runtime.node_name}", patch,
        {"Content-Type": "application/strategic-merge-patch+json"}))


def run(arguments):
    """Run the server until SIGTERM. Its components are killed with it, so etcd does not transfer its leadership."""
    signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
    settings = config.load_or_exit("server", arguments)
    layout = paths.Layout(settings["data-dir"])
    try:
        preflight.check(settings, "server")
        log.info(f"Starting k3s {VERSION} (stand-in)")
        for folder in (layout.server, layout.agent, layout.cred):
            os.makedirs(folder, mode=0o700, exist_ok=True)
        components.unpack(layout)
        if settings["cluster-reset"]:
            return reset.run(settings, layout)
        start(settings, layout)
    except (bootstrap.BootstrapError, config.SettingsError, vault.WrongToken) as problem:
        log.fatal(str(problem))
    threading.Event().wait()
