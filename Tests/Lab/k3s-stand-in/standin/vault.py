"""k3s's bootstrap data: the files that all servers share, in the datastore, locked with the server token."""

import base64
import csv
import hashlib
import io
import json
import os

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.kdf.pbkdf2 import PBKDF2HMAC

from standin import paths, pki

PREFIX = "/bootstrap/"
# Below the folder `server`.
FILES = (*(f"tls/{name}" for name in pki.bootstrap_files()),
         "cred/passwd", "cred/encryption-config.json", "cred/encryption-state.json")
WRONG_TOKEN = "bootstrap data already found and encrypted with different token"


def key(password):
    """Under which key the data lies (k3s pkg/cluster/encrypt.go, keyHash)."""
    return PREFIX + hashlib.sha256(password.encode()).hexdigest()[:12]


class WrongToken(Exception):
    """The token does not open the data."""

    def __init__(self):
        super().__init__(WRONG_TOKEN)


def _cipher(password, salt):
    return AESGCM(PBKDF2HMAC(SHA256(), 32, salt, 4096).derive(password.encode()))


def files(folder):
    """What a folder has of the data: name -> [seconds since 1970, content]."""
    found = {name: os.path.join(folder, name) for name in FILES}
    return {name: [int(os.path.getmtime(path)), paths.read(path)] for name, path in found.items()
            if os.path.exists(path)}


def write(folder, data):
    """Write all files with their times."""
    for name, (stamp, content) in data.items():
        path = os.path.join(folder, name)
        paths.write(path, content, 0o644 if name.endswith(".crt") else 0o600)
        os.utime(path, (stamp, stamp))


def load(etcd, password):
    """Return the data in etcd, or nothing if there is none (k3s pkg/cluster/storage.go, getBootstrapKeyFromStorage)."""
    value = etcd.get(key(password))
    if value is None and etcd.keys(PREFIX):
        raise WrongToken()
    return unlock(value, password) if value else {}


def save(etcd, password, data, previous=None):
    """Replace the data in etcd, if it is encrypted with this or the previous token (k3s pkg/cluster/storage.go, Save)."""
    stored = set(etcd.keys(PREFIX))
    if stored and not stored & {key(password), key(previous or password)}:
        raise WrongToken()
    etcd.put(key(password), lock(data, password))
    for other in stored - {key(password)}:
        etcd.delete(other)


def read_passwd(layout):
    """Return the passwords in cred/passwd by user."""
    return {row[1]: row[0] for row in csv.reader((paths.read(os.path.join(layout.cred, "passwd")) or "").splitlines())}


def write_passwd(layout, server_password, node_password):
    """Write cred/passwd if it differs, which keeps its time otherwise (k3s pkg/passwd/passwd.go)."""
    if read_passwd(layout) != {"server": server_password, "node": node_password}:
        text = io.StringIO()
        csv.writer(text, lineterminator="\n").writerows(
            [(node_password, "node", "node", "k3s:agent"), (server_password, "server", "server", "k3s:server")])
        paths.write(os.path.join(layout.cred, "passwd"), text.getvalue())


def lock(data, password):
    """The data, locked."""
    salt, nonce = os.urandom(16), os.urandom(12)
    data = _cipher(password, salt).encrypt(nonce, json.dumps(data).encode(), None)
    return base64.b64encode(salt + nonce + data).decode()


def unlock(text, password):
    """The data that was locked."""
    data = base64.b64decode(text)
    try:
        return json.loads(_cipher(password, data[:16]).decrypt(data[16:28], data[28:], None))
    except InvalidTag:
        raise WrongToken() from None
