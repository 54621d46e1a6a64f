"""etcd snapshots: the server's route, their ETCDSnapshotFile objects, the download for a restore, and the command.

Upstream: pkg/etcd/{snapshot,snapshot_handler}.go, pkg/cli/etcdsnapshot/etcd_snapshot.go.
"""

import hashlib
import os
import re
import shutil
import threading
import time
import zipfile

from standin import commands, httpclient, log, objectstore, paths, vault
from standin import settings as config
from standin.apierror import ApiError
from standin.settings import SettingsError

OBJECTS = "/apis/k3s.cattle.io/v1/etcdsnapshotfiles"
STORAGE_LABEL = "etcd.k3s.cattle.io/snapshot-storage-node"
_saving = threading.Lock()


def _directory(configured, layout):
    """Create the default directory; any other one must exist (snapshotDir)."""
    path = configured or layout.snapshots
    if path == layout.snapshots:
        os.makedirs(path, mode=0o700, exist_ok=True)
    elif not os.path.isdir(path):
        raise SettingsError(f"failed to get etcd-snapshot-dir: stat {path}: no such file or directory")
    return path


# --- on the server ----------------------------------------------------------------------------

def _restrict(wanted: dict, settings: config.Settings) -> None:
    """Replace what etcd-snapshot-restrictions lists with the server's own values (applySnapshotRestrictions)."""
    restricted = set(settings["etcd-snapshot-restrictions"])
    has_settings = not settings["etcd-disable-snapshots"]
    has_s3 = has_settings and settings["etcd-s3"]
    if restricted & {"all", "snapshot-dir"}:
        wanted["dir"] = settings["etcd-snapshot-dir"] if has_settings else ""
    for name in ("s3-endpoint", "s3-bucket", "s3-folder", "s3-proxy"):
        if wanted["s3"] and restricted & {"all", name}:
            wanted["s3"][f"etcd-{name}"] = settings[f"etcd-{name}"] if has_s3 else ""
            if not has_s3 and name in ("s3-endpoint", "s3-bucket"):
                wanted["s3"] = None


def serve(runtime, request):
    """POST /db/snapshot. The directory and the settings of S3 are the client's, unless the server restricts them."""
    wanted = request.json()
    _restrict(wanted, runtime.settings)
    try:
        bucket = objectstore.Bucket(wanted["s3"]) if wanted["s3"] else None
    except objectstore.StoreError as problem:  # not even a local snapshot is saved
        raise ApiError(400, f"failed to initialize S3 client: {problem}") from None
    with commands.error_id("etcd-snapshot", 500):
        directory = _directory(wanted["dir"], runtime.layout)
        if wanted["operation"] == "list":
            return _list(runtime, directory, bucket)
        if not _saving.acquire(blocking=False):
            raise ApiError(500, "snapshot save already in progress")
        try:
            return _save(runtime, directory, bucket, wanted)
        finally:
            _saving.release()


def _save(runtime, directory, bucket, wanted):
    """Return the names of the snapshots. A failed save or upload is logged and recorded, and is not an error."""
    if runtime.etcd.call("maintenance/status", {}).get("isLearner"):
        raise ApiError(500, "Unable to take snapshot: not supported for learner")
    path = os.path.join(directory, f"{wanted['name']}-{runtime.node_name}-{int(time.time())}")
    log.info(f"Saving etcd snapshot to {path}")
    try:
        runtime.etcd.save_snapshot(path)
    except commands.FAILURES as problem:
        log.error(f"Failed to take etcd snapshot: {problem}")
        _record(runtime, _describe(path, "", runtime.node_name, 0), error=str(problem))
        return []
    # With etcd-disable-snapshots, the server drops its own snapshot settings (pkg/cli/server/server.go).
    if wanted["compress"] or (runtime.settings["etcd-snapshot-compress"] and not runtime.settings["etcd-disable-snapshots"]):
        with zipfile.ZipFile(path + ".zip", "w", zipfile.ZIP_DEFLATED) as archive:
            archive.write(path, os.path.basename(path))
        os.unlink(path)
        path += ".zip"
    name, size, token = os.path.basename(path), os.path.getsize(path), vault.key(runtime.password).split("/")[-1]
    _record(runtime, _describe(path, f"file://{path}", runtime.node_name, size, token))
    if not bucket:
        return [name]
    try:
        bucket.put(path, token)
    except objectstore.StoreError as problem:
        log.error(f"Error received during snapshot upload to S3: {problem}")
        _record(runtime, _describe(path, bucket.location(name), "s3", 0), error=str(problem))
        return [name]
    _record(runtime, _describe(path, bucket.location(name), "s3", size, token))
    if "etcd-s3-retention" in config.flags_of("etcd-snapshot"):
        try:
            bucket.prune(wanted["name"], wanted["s3"]["etcd-s3-retention"])
        except objectstore.StoreError as problem:
            log.warning(f"Failed to apply s3 snapshot retention policy: {problem}")
    return [name, name]


def _describe(path, location, storage, size, token="", modified=0):
    """A snapshot; its time is the one in its name, if there is one."""
    name = os.path.basename(path)
    stamp = re.search(r"-(\d+)(\.zip)?$", name)
    return {"name": name, "location": location, "storage": storage, "size": size, "token": token,
            "time": time.strftime(httpclient.STAMP, time.gmtime(int(stamp[1]) if stamp else modified))}


def _list(runtime, directory, bucket):
    found = [_describe(file.path, f"file://{file.path}", runtime.node_name, file.stat().st_size,
                       modified=file.stat().st_mtime) for file in os.scandir(directory) if file.is_file()]
    for location, size, token, modified in bucket.list() if bucket else ():
        found.append(_describe(location, location, "s3", size, token, modified))
    return sorted(found, key=lambda one: (one["time"], one["name"]))


def _object_name(snapshot):
    digest = hashlib.sha256((snapshot["storage"] + snapshot["location"]).encode()).hexdigest()
    name = re.sub("[^-.a-z0-9]", "-", snapshot["name"].lower())
    return f"{'s3' if snapshot['storage'] == 's3' else 'local'}-{name}-{digest[:6]}"


def _record(runtime, snapshot, error=""):
    """Create the ETCDSnapshotFile (pkg/etcd/snapshot/types.go)."""
    annotations = {"etcd.k3s.cattle.io/snapshot-token-hash": snapshot["token"]} if snapshot["token"] else {}
    try:
        runtime.api.json("POST", OBJECTS, {
            "apiVersion": "k3s.cattle.io/v1", "kind": "ETCDSnapshotFile",
            "metadata": {"name": _object_name(snapshot), "labels": {STORAGE_LABEL: snapshot["storage"]},
                         "annotations": annotations},
            "spec": {"snapshotName": snapshot["name"], "nodeName": runtime.node_name, "location": snapshot["location"]},
            "status": {"readyToUse": not error, "size": str(snapshot["size"]), "creationTime": snapshot["time"],
                       **({"error": {"message": error}} if error else {})}})
    except commands.FAILURES as problem:
        log.warning(f"Failed to sync ETCDSnapshotFile: {problem}")


def start(runtime):
    """Make the objects match this server's directory and the bucket (ReconcileSnapshotData)."""
    from standin import crds
    settings = runtime.settings
    while True:
        try:
            crds.ensure(runtime.api, "k3s.cattle.io", "ETCDSnapshotFile", "etcdsnapshotfiles", scope="Cluster")
            if settings["etcd-disable-snapshots"]:
                return
            recorded = {one["metadata"]["name"]: one for one in runtime.api.json("GET", OBJECTS)["items"]}
            bucket = objectstore.Bucket(settings) if settings["etcd-s3"] else None
            for snapshot in _list(runtime, _directory(settings["etcd-snapshot-dir"], runtime.layout), bucket):
                if not recorded.pop(_object_name(snapshot), None):
                    _record(runtime, snapshot)
            for name, one in recorded.items():
                if one["metadata"]["labels"][STORAGE_LABEL] in (runtime.node_name, bucket and "s3") \
                        and one["status"]["readyToUse"]:
                    runtime.api.request("DELETE", f"{OBJECTS}/{name}")
            return
        except commands.FAILURES as problem:
            log.error(f"Failed to record snapshots for cluster: {problem}")
            time.sleep(5)


def fetch(settings, layout):
    """The uncompressed local file for --cluster-reset-restore-path (pkg/etcd/etcd.go, Reset and Restore)."""
    path = settings["cluster-reset-restore-path"]
    if settings["etcd-s3"]:
        log.info(f"Retrieving etcd snapshot {path} from S3")
        if settings["etcd-s3-config-secret"] and not settings["etcd-s3-bucket"]:
            raise SettingsError("cannot use S3 config secret when restoring snapshot; configuration must be set in CLI "
                                "or config file")
        try:
            content = objectstore.Bucket(settings).get(path)
        except objectstore.StoreError as problem:
            raise SettingsError(f"failed to download snapshot from S3: {problem}") from None
        path = os.path.join(_directory(settings["etcd-snapshot-dir"], layout), path)
        paths.write(path, content)
    if not os.path.exists(path):
        raise SettingsError(f"etcd: snapshot path does not exist: {path}")
    if os.path.isdir(path):
        raise SettingsError(f"etcd: snapshot path must be a file, not a directory: {path}")
    if not path.endswith(".zip"):
        return path
    _directory(settings["etcd-snapshot-dir"], layout)
    try:
        with zipfile.ZipFile(path) as archive, open(path.removesuffix(".zip"), "wb") as file:
            shutil.copyfileobj(archive.open(archive.namelist()[0]), file)
    except zipfile.BadZipFile:
        raise SettingsError("zip: not a valid zip file") from None
    return path.removesuffix(".zip")


# --- the command ------------------------------------------------------------------------------

def run(arguments):
    """`k3s etcd-snapshot`. Before v1.30.3 its server is the config's `server`, which may be a peer."""
    return commands.dispatch("etcd-snapshot", arguments, {"save": _command_save, "ls": _command_list})


def _request(settings, operation):
    s3 = {key: settings[key] for key in config.SNAPSHOTS} if settings["etcd-s3"] else None
    return commands.request(settings, "POST", "/db/snapshot", {
        "operation": operation, "name": settings["name"], "dir": settings["etcd-snapshot-dir"], "s3": s3,
        "compress": settings["etcd-snapshot-compress"]}, timeout=120.0)


def _command_save(settings):
    for name in _request(settings, "save"):
        log.info(f"Snapshot {name} saved.")


def _command_list(settings):
    rows = ["{name} {location} {size} {time}".format(**snapshot) for snapshot in _request(settings, "list")]
    print("Name Location Size Created", *rows, sep="\n")
