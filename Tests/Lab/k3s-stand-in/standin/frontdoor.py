"""Port 6443, which the supervisor shares with the API server.

k3s calls the API server's handler in its own process. Here the first request of a connection decides: the
supervisor answers its own paths, and every other connection is spliced to the API server's port, with a client
certificate of the caller's subject.
"""

import asyncio
import base64
import contextlib
import io
import json
import ssl
from http import HTTPStatus

from standin import httpclient, network, paths, pki, supervisor
from standin import settings as config
from standin.apierror import ApiError

OWN_PATHS = ("/ping", "/cacerts", "/v1-k3s/", "/db/")


class Request:
    """A request for the supervisor."""

    def __init__(self, head, peer, subject):
        first, _, fields = head.partition(b"\r\n")
        self.method, target, *_ = first.decode("latin-1").split()
        self.route = target.partition("?")[0]
        self.headers = httpclient.Fields(io.BytesIO(fields))
        self.peer, self.body = peer, b""
        self.user = dict(subject).get("commonName")
        self.groups = [value for key, value in subject if key == "organizationName"]

    def json(self):
        """Return the body's value."""
        try:
            return json.loads(self.body)
        except ValueError as problem:
            raise ApiError(400, str(problem)) from None

    def basic_credentials(self):
        """Return (user, password), or empty strings."""
        scheme, _, value = self.headers.get("Authorization", "").partition(" ")
        user, _, password = base64.b64decode(value).decode().partition(":") if scheme == "Basic" else ("", "", "")
        return user, password


class FrontDoor:
    """The HTTPS listener of a server."""

    def __init__(self, runtime, api_port):
        self.runtime, self.layout, self.api_port = runtime, runtime.layout, api_port
        # Read once: files that a rotation replaces take effect at the next start.
        self.client_ca = pki.Authority(self.layout, "client-ca")
        self.contexts = {(): httpclient.context(runtime.server_ca)}

    def listen(self, address, port):
        """Start to accept connections; from v1.30.2 also on loopback (k3s pkg/util/net.go, ListenWithLoopback)."""
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(*self.layout.pair("serving-kube-apiserver"))
        tls.load_verify_locations(self.layout.tls_file("client-ca.crt"))
        tls.verify_mode = ssl.CERT_OPTIONAL
        network.listen(self._serve, address, port, tls)
        if config.has_backport((29, 6), (30, 2)) and address not in ("0.0.0.0", "::"):
            for loopback in network.LOOPBACKS:
                with contextlib.suppress(OSError):
                    network.listen(self._serve, loopback, port, tls)

    async def _serve(self, reader, writer):
        head = await reader.readuntil(b"\r\n\r\n")
        subject = tuple(pair for part in (writer.get_extra_info("peercert") or {}).get("subject", ()) for pair in part)
        request = Request(head, writer.get_extra_info("peername")[0], subject)
        try:
            if not request.route.startswith(OWN_PATHS):
                server = await self._connect(subject)
                server[1].write(head)
                await network.splice((reader, writer), server)
                return
            request.body = await reader.readexactly(int(request.headers.get("Content-Length", "0")))
            status, content = 200, await asyncio.to_thread(supervisor.serve, self.runtime, request)
        except ApiError as problem:
            status, content = problem.code, problem.status()
        kind = "text/plain" if isinstance(content, str) else "application/json"
        body = (content if isinstance(content, str) else json.dumps(content, separators=(",", ":")) + "\n").encode()
        writer.write(f"HTTP/1.1 {status} {HTTPStatus(status).phrase}\r\nContent-Type: {kind}\r\n"
                     f"Content-Length: {len(body)}\r\nConnection: close\r\n\r\n".encode() + body)
        await writer.drain()

    async def _connect(self, subject):
        """Connect to the API server as the caller."""
        if subject not in self.contexts:
            path = f"/run/k3s/callers/{len(self.contexts)}"
            self.client_ca.issue_to(path, dict(subject).get("commonName", "unknown"), client=True,
                                    groups=[value for key, value in subject if key == "organizationName"])
            self.contexts[subject] = httpclient.context(self.runtime.server_ca, (path + ".crt", path + ".key"))
            paths.remove(path + ".key")
        try:
            return await asyncio.open_connection("127.0.0.1", self.api_port, ssl=self.contexts[subject])
        except OSError:
            raise ApiError(503, "apiserver not ready") from None
