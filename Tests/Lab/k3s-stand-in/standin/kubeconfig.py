"""Kubeconfig files, in the layout that k3s writes."""

import base64
import os

from standin import paths

TEXT = """\
apiVersion: v1
clusters:
- cluster:
    certificate-authority-data: {}
    server: {}
  name: default
contexts:
- context:
    cluster: default
    user: default
  name: default
current-context: default
kind: Config
preferences: {{}}
users:
- name: default
  user:
    client-certificate-data: {}
    client-key-data: {}
"""


def write(path, url, authority, client, mode=0o600):
    """Write a kubeconfig for the CA file `authority` and the pair CLIENT.crt and CLIENT.key; return its path."""
    ca, certificate, key = (
        base64.b64encode(paths.read(name).encode()).decode() for name in (authority, client + ".crt", client + ".key"))
    os.makedirs(os.path.dirname(path), mode=0o755, exist_ok=True)
    paths.write(path, TEXT.format(ca, url, certificate, key), mode)
    return path
