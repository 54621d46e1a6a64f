"""`k3s certificate`: new certificates for a node, and new CAs for the cluster.

Upstream: pkg/cli/cert/cert.go, pkg/server/handlers/cert.go.
"""

import glob
import os
import re
import shutil
import time

from cryptography.hazmat.primitives import serialization

from standin import certificates, commands, log, paths, pki, vault
from standin.apierror import ApiError

# --- on the server ----------------------------------------------------------------------------

def serve(runtime, request):
    """PUT /v1-k3s/cert/cacerts: store new CAs in the datastore only. Each server loads them at its next start."""
    current = vault.files(runtime.layout.server)
    data = current | {name: file for name, file in request.json().items() if name.startswith("tls/") and file[1]}
    with commands.error_id("certificate", 500):
        try:
            check(current, data)
        except ValueError as problem:
            raise ApiError(500, f"failed to validate new CA certificates and keys: {problem}") from None
        vault.save(runtime.etcd, runtime.password, data)
    paths.write(runtime.layout.tls_file(certificates.RENEW_SERVING), "")
    log.info("certificate: Cluster Certificate Authority data has been updated, k3s must be restarted.")
    return ""


def check(old, new):
    """Raise ValueError unless clients that trust the old CAs also trust the new ones (validateBootstrap)."""
    for name in pki.AUTHORITIES:
        # ServerCA, RequestHeaderCA, ETCDPeerCA
        title = "".join({"ca": "CA", "etcd": "ETCD"}.get(part, part.title()) for part in re.split("[-/]", name))
        before, after = (pki.read_bundle(data[f"tls/{name}.crt"][1].encode()) for data in (old, new))
        if before != after:
            if len(after) < 2:
                raise ValueError(f"{title}: new CA bundle contains only a single certificate but should include root "
                                 "or intermediate CA certificates")
            links = [one for one in after[1:] if not pki.is_root(one)]
            if not pki.root_of(after[0], [*before, *links]):
                raise ValueError(f"{title}: new CA cert cannot be verified using old CA chain: x509: certificate "
                                 "signed by unknown authority")
        key = serialization.load_pem_private_key(new[f"tls/{name}.key"][1].encode(), None)
        if key.public_key().public_numbers() != after[0].public_key().public_numbers():
            raise ValueError(f"{title}Key: new CA cert and key cannot be loaded as X590KeyPair: tls: private key does "
                             "not match public key")
    if old["tls/service.key"][1].partition("-----END")[0] not in new["tls/service.key"][1]:
        raise ValueError("ServiceKey: old ServiceAccount signing key not in new ServiceAccount key list")


# --- the command ------------------------------------------------------------------------------

def run(arguments):
    """`k3s certificate`."""
    return commands.dispatch("certificate", arguments, {"rotate": _rotate, "rotate-ca": _rotate_ca})


def _rotate_ca(settings):
    commands.request(settings, "PUT", "/v1-k3s/cert/cacerts", vault.files(settings["path"]))
    print("certificates saved to datastore")


def _rotate(settings):
    """Back up and delete a node's certificates; k3s creates new ones at its next start."""
    layout = paths.Layout(settings["data-dir"])
    is_server = os.path.isdir(layout.server)
    log.info("Server detected, rotating agent and server certificates" if is_server
             else "Agent detected, rotating agent certificates")
    backup = os.path.join(layout.server if is_server else layout.agent, f"tls-{int(time.time())}")
    own = [path for path in glob.glob(layout.tls_file("**/*.*"), recursive=True)
           if os.path.relpath(path, layout.tls) not in pki.bootstrap_files()]
    nodes = glob.glob(os.path.join(layout.agent, "*-kube*.*"))
    if is_server:
        shutil.copytree(layout.tls, backup)
        paths.write(layout.tls_file(certificates.RENEW_SERVING), "")
        log.info("Rotating dynamic listener certificate")
    os.makedirs(backup, mode=0o700, exist_ok=True)
    for path in nodes:
        shutil.copy2(path, backup)
    for path in own + nodes:
        os.unlink(path)
    log.info(f"Successfully backed up certificates to {backup}, please restart k3s server or agent to rotate "
             "certificates")
