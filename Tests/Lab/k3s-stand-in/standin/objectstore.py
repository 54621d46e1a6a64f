"""The S3 client for snapshots (k3s pkg/etcd/s3/s3.go)."""

import email.utils
import hashlib
import hmac
import posixpath
import time
import urllib.parse
import urllib.request
from xml.etree import ElementTree

TOKEN_HASH = "x-amz-meta-k3s-token-hash"


class StoreError(OSError):
    """A failed request to S3."""


class Bucket:
    """The folder of a bucket that the etcd-s3 settings name. As in k3s, there is no client for a missing bucket."""

    def __init__(self, settings):
        self.name, self.folder = settings["etcd-s3-bucket"], settings["etcd-s3-folder"]
        self.region, self.timeout = settings["etcd-s3-region"], settings["etcd-s3-timeout"]
        self.keys = settings["etcd-s3-access-key"], settings["etcd-s3-secret-key"]
        endpoint = settings["etcd-s3-endpoint"]
        self.url = f"{'http' if settings['etcd-s3-insecure'] else 'https'}://{endpoint}/{self.name}"
        if not self.name:
            raise StoreError("s3 bucket name was not set")
        if "/" in endpoint.removesuffix("/"):  # minio-go utils.go, isValidEndpointURL
            raise StoreError("Endpoint url cannot have fully qualified paths.")
        try:
            self._request("HEAD", "")
        except StoreError as problem:
            raise StoreError(f"bucket {self.name} does not exist" if "HTTP Error 404" in str(problem)
                             else f"failed to test for existence of bucket {self.name}: {problem}") from None

    def _request(self, method, path, body=None, headers=None):
        request = urllib.request.Request(self.url + path, body, headers or {}, method=method)
        self._sign(request)
        try:
            with urllib.request.urlopen(request, timeout=self.timeout) as answer:
                return answer.headers, answer.read()
        except OSError as problem:
            raise StoreError(f"{method} {self.url}{path}: {problem}") from None

    def _sign(self, request):
        """Add a version 4 signature of the required headers."""
        now, digest = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime()), hashlib.sha256(request.data or b"").hexdigest()
        parts = urllib.parse.urlsplit(request.full_url)
        signed = {"host": parts.netloc, "x-amz-content-sha256": digest, "x-amz-date": now}
        asked = "\n".join([request.method, parts.path, "&".join(sorted(filter(None, parts.query.split("&")))),
                           *(f"{name}:{value}" for name, value in signed.items()), "", ";".join(signed), digest])
        scope = f"{now[:8]}/{self.region}/s3/aws4_request"
        text = "\n".join(["AWS4-HMAC-SHA256", now, scope, hashlib.sha256(asked.encode()).hexdigest()])
        key = ("AWS4" + self.keys[1]).encode()
        for part in (*scope.split("/"), text):
            key = hmac.new(key, part.encode(), hashlib.sha256).digest()
        for name, value in signed.items():
            request.add_header(name, value)
        request.add_header("Authorization", f"AWS4-HMAC-SHA256 Credential={self.keys[0]}/{scope}, "
                           f"SignedHeaders={';'.join(signed)}, Signature={key.hex()}")

    def location(self, name):
        """The s3:// URL of a snapshot."""
        return f"s3://{self.name}/{posixpath.join(self.folder, name)}"

    def _path(self, name):
        return "/" + urllib.parse.quote(posixpath.join(self.folder, name))

    def put(self, path, token_hash):
        """Upload a snapshot."""
        with open(path, "rb") as file:
            self._request("PUT", self._path(posixpath.basename(path)), file.read(),
                          {TOKEN_HASH: token_hash, "Content-Type": "application/octet-stream"})

    def get(self, name):
        """Download a snapshot."""
        return self._request("GET", self._path(name))[1]

    def prune(self, prefix, retention):
        """Delete all but the newest snapshots whose name begins with a prefix; 0 keeps all (SnapshotRetention)."""
        if retention < 1:
            return
        found = sorted((modified, url) for url, _, _, modified in self.list() if url.startswith(self.location(prefix)))
        for _, url in found[:-retention]:
            self._request("DELETE", self._path(posixpath.basename(url)))

    def list(self):
        """Yield (URL, size, token hash, modification time) of each object whose key begins with the folder's name."""
        query = urllib.parse.urlencode({"list-type": 2, "prefix": self.folder})
        for key in ElementTree.fromstring(self._request("GET", f"?{query}")[1]).iterfind("{*}Contents/{*}Key"):
            headers = self._request("HEAD", "/" + urllib.parse.quote(key.text))[0]
            if size := int(headers["Content-Length"]):
                yield (f"s3://{self.name}/{key.text}", size, headers.get(TOKEN_HASH, ""),
                       email.utils.parsedate_to_datetime(headers["Last-Modified"]).timestamp())
