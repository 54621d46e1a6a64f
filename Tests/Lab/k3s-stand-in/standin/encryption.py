"""Encryption of Secrets: the API server's keys, their rotation in stages, and `k3s secrets-encrypt`.

Upstream: pkg/server/handlers/secrets-encrypt.go, pkg/secretsencrypt/config.go.
"""

import base64
import hashlib
import json
import os
import signal
import threading
import time

from standin import commands, faults, httpclient, log, paths, vault
from standin import settings as config
from standin.apierror import ApiError

CONFIG, STATE = "encryption-config.json", "encryption-state.json"
ANNOTATION = "k3s.io/encryption-config-hash"
# For each command: the stage that it requests, the stages that it may follow, and its output.
STAGES = {
    "prepare": ("prepare", ("start", "reencrypt_finished"), "prepare completed successfully"),
    "rotate": ("rotate", ("prepare",), "rotate completed successfully"),
    "reencrypt": ("reencrypt_active", ("rotate",), "reencryption started"),
}


# --- the files --------------------------------------------------------------------------------

def ensure(layout, settings):
    """Create the files that are missing (pkg/daemons/control/deps/deps.go, genEncryptionConfigAndState)."""
    if not settings["secrets-encryption"]:
        return
    if not _keys(layout):
        provider = settings["secrets-encryption-provider"]
        _write_config(layout, [_new_key(f"{provider}key")], provider)
        paths.remove(os.path.join(layout.cred, STATE))
    if not os.path.exists(os.path.join(layout.cred, STATE)):
        paths.write(os.path.join(layout.cred, STATE), f"start-{_config_hash(layout)}")


def _keys(layout):
    """The keys in the config; the first one encrypts."""
    content = paths.read_json(os.path.join(layout.cred, CONFIG))
    return next(iter(content["resources"][0]["providers"][0].values()))["keys"] if content else []


def _new_key(name):
    return {"name": name, "secret": base64.b64encode(os.urandom(32)).decode()}


def _write_config(layout, keys, provider="aescbc"):
    paths.write(os.path.join(layout.cred, CONFIG), json.dumps({
        "kind": "EncryptionConfiguration", "apiVersion": "apiserver.config.k8s.io/v1",
        "resources": [{"resources": ["secrets"], "providers": [{provider: {"keys": keys}}, {"identity": {}}]}],
    }, separators=(",", ":")))


def _config_hash(layout):
    return hashlib.sha256((paths.read(os.path.join(layout.cred, CONFIG)) or "").encode()).hexdigest()


# --- on the server ----------------------------------------------------------------------------

def start(runtime):
    """Publish the state on the node, which may be after READY (pkg/server/server.go, setNodeLabelsAndAnnotations)."""
    while runtime.settings["secrets-encryption"]:
        time.sleep(1)
        try:
            _annotate(runtime, paths.read(os.path.join(runtime.layout.cred, STATE)))
            log.info(f"Labels and annotations have been set successfully on node: {runtime.node_name}")
            return
        except commands.FAILURES as problem:
            log.info(f"Waiting for control-plane node {runtime.node_name} startup: {problem}")


def _annotate(runtime, state):
    runtime.api.patch(f"/api/v1/nodes/{runtime.node_name}", {"metadata": {"annotations": {ANNOTATION: state}}})


def _states(runtime):
    """The first server that has published a state, this server's (stage, hash), and the first mismatch."""
    nodes = runtime.api.json("GET", "/api/v1/nodes?labelSelector=node-role.kubernetes.io/control-plane%3Dtrue")["items"]
    states = {meta["name"]: meta["annotations"][ANNOTATION] for meta in (node["metadata"] for node in nodes)
              if ANNOTATION in meta.get("annotations", {})}
    if runtime.node_name not in states:
        raise ApiError(400, f"missing annotation on node {runtime.node_name}")
    first = next(iter(states))
    other = next((name for name in states if states[name] != states[first]), None)
    return first, states[runtime.node_name].split("-"), other and f"hash does not match between {first} and {other}"


def serve_status(runtime, _):
    """GET /v1-k3s/encrypt/status."""
    prefix = "AES-CBC " * config.at_least(33, 0)
    names = [prefix + key["name"] for key in _keys(runtime.layout)] if runtime.settings["secrets-encryption"] else []
    if not names:
        return {"stage": "", "activekey": ""}
    with commands.error_id("secret-encrypt", 500):
        _, (stage, _), mismatch = _states(runtime)
    status = {"stage": stage, "activekey": names[0], "enable": True, "hashmatch": not mismatch, "hasherror": mismatch,
              "inactivekeys": names[1:]}
    return {key: value for key, value in status.items() if value}


def serve_config(runtime, request):
    """PUT /v1-k3s/encrypt/config: begin a stage if all servers are at the one before it."""
    stage = request.json()["stage"]
    verb = stage.removesuffix("_active")
    with commands.error_id("secret-encrypt", 400):
        first, (current, published), mismatch = _states(runtime)
        if mismatch:
            raise ApiError(400, mismatch)
        if current not in STAGES[verb][1]:
            raise ApiError(400, f"incorrect stage: {current} found on node {first}")
        if published != _config_hash(runtime.layout):
            raise ApiError(400, f"invalid hash: {published} found on node {first}")
        if runtime.settings["secrets-encryption-provider"] == "secretbox":
            raise ApiError(400, f"{verb} does not support secretbox key type, use rotate-keys instead")
        keys = _keys(runtime.layout)
        if verb == "prepare":
            _save(runtime, [*keys, _new_key(time.strftime(f"aescbckey-{httpclient.STAMP}", time.gmtime()))], stage)
        elif verb == "rotate":
            _save(runtime, [keys[-1], *keys[:-1]], stage)
        else:
            _annotate(runtime, f"{stage}-{published}")
            threading.Thread(target=_reencrypt, args=(runtime,), daemon=True).start()
    time.sleep(1)
    return ""


def _reencrypt(runtime):
    """Rewrite every Secret, and remove the last key. A failure leaves the stage active, and records an event."""
    try:
        for secret in runtime.api.json("GET", "/api/v1/secrets")["items"]:
            try:
                runtime.api.json("PUT", "/api/v1/namespaces/{namespace}/secrets/{name}".format(**secret["metadata"]),
                                 secret)
            except httpclient.HTTPError as problem:
                if problem.status != 409:
                    raise
    except commands.FAILURES as problem:
        runtime.api.json("POST", "/api/v1/namespaces/default/events", {
            "metadata": {"generateName": f"{runtime.node_name}."}, "type": "Warning", "reason": "SecretsUpdateError",
            "involvedObject": {"kind": "Node", "name": runtime.node_name}, "message": f"failed to update secret: {problem}",
            "lastTimestamp": time.strftime(httpclient.STAMP, time.gmtime())})
        return
    _save(runtime, _keys(runtime.layout)[:-1], "reencrypt_finished")


def _save(runtime, keys, stage):
    """Write the config, the annotation, the state file and the datastore, in k3s's order."""
    _write_config(runtime.layout, keys)
    state = f"{stage}-{_config_hash(runtime.layout)}"
    _annotate(runtime, state)
    paths.write(os.path.join(runtime.layout.cred, STATE), state)
    if faults.planted_once(f"{faults.ENCRYPTION_CRASH}-{stage}"):
        os.kill(os.getpid(), signal.SIGKILL)
    vault.save(runtime.etcd, runtime.password, vault.files(runtime.layout.server))


# --- the command ------------------------------------------------------------------------------

def run(arguments):
    """`k3s secrets-encrypt`."""
    def begin(settings):
        stage, _, output = STAGES[arguments[0]]
        commands.request(settings, "PUT", "/v1-k3s/encrypt/config", {"stage": stage})
        print(output)
    return commands.dispatch("secrets-encrypt", arguments, {"status": _status} | dict.fromkeys(STAGES, begin))


def _status(settings):
    if settings["output"] != "json":
        raise config.SettingsError("the k3s stand-in only prints the status with -o json")
    print(json.dumps(commands.request(settings, "GET", "/v1-k3s/encrypt/status"), indent="\t"))
