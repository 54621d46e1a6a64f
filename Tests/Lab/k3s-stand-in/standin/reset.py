"""`k3s server --cluster-reset` (k3s pkg/etcd/etcd.go, Reset and Restore; pkg/cluster/managed.go)."""

import os
import shutil
import time

from standin import components, credentials, etcd, faults, httpclient, log, paths, snapshot, vault
from standin.bootstrap import PREPARING, BootstrapError

STARTING = PREPARING + "start managed database: "


def run(settings, layout):
    """Make this server the only member, with its own data or a snapshot's. No API server runs meanwhile."""
    if os.path.exists(layout.reset_flag) and not settings["cluster-reset-restore-path"]:
        raise BootstrapError(
            f"{STARTING}Managed etcd cluster membership was previously reset, please remove the cluster-reset flag "
            "and start k3s normally. If you need to perform another cluster reset, you must first manually delete "
            f"the file at {layout.reset_flag}")
    password = credentials.generate(settings, layout)
    if settings["cluster-reset-restore-path"]:
        restore(settings, layout)
    paths.remove(os.path.join(layout.etcd, "name"))
    paths.write(layout.reset_flag, "")
    stopping = []
    member = etcd.start(settings, layout, {"force-new-cluster": "true"},
                        lambda lines: stopping or log.fatal(f"etcd exited: {components.reason(lines)}"))
    client = etcd.Etcd(layout)
    components.retry("Failed to test data store connection", lambda: adopt(client, settings, layout),
                     errors=(etcd.NotReady,))
    # The token is checked only now, when the data has been replaced already.
    try:
        data = vault.load(client, password)
    except vault.WrongToken as problem:
        raise BootstrapError(str(problem)) from None
    shutil.copytree(layout.tls, f"{layout.tls}-{int(time.time())}")
    vault.write(layout.server, data)
    credentials.generate(settings, layout)
    stopping.append(True)
    member.terminate()
    member.wait()
    log.info("Managed etcd cluster membership has been reset, restart without --cluster-reset flag now. Backup and "
             "delete ${datadir}/server/db on each peer etcd server and rejoin the nodes")


def restore(settings, layout):
    """Replace the data directory with the content of a snapshot, whose checksum etcdutl verifies."""
    path = snapshot.fetch(settings, layout)
    name, url = etcd.member_name(settings, layout), etcd.peer_url(settings)
    etcd.set_aside(layout, "old")
    if faults.planted_once(faults.RESTORE_FAILS):
        raise BootstrapError(f"{STARTING}write {layout.etcd}/member/snap/db: no space left on device")
    try:
        etcd.run_tool("etcdutl", "snapshot", "restore", path, "--name", name, "--data-dir", layout.etcd,
                      "--initial-cluster", f"{name}={url}", "--initial-advertise-peer-urls", url)
    except httpclient.WireError as problem:
        raise BootstrapError(f"{STARTING}{problem}") from None


def adopt(client, settings, layout):
    """Give the remaining member this server's address, which may have changed."""
    (member, *others) = client.members()
    if not others and member["peerURLs"] != [etcd.peer_url(settings)]:
        client.call("cluster/member/update", {"ID": member["ID"], "peerURLs": [etcd.peer_url(settings)]})
    etcd.test(client, settings, layout)
