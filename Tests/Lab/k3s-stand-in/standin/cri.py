"""A client of the Container Runtime Interface: protobuf messages over gRPC, with curl for HTTP/2."""

import collections
import io
import re
import subprocess
import urllib.parse

VARINT, LENGTH_DELIMITED = 0, 2  # the wire types that the CRI's messages use


class RPCError(Exception):
    """The runtime is unreachable, or returned an error."""


class Message:
    """A decoded message, whose fields are addressed by number."""

    def __init__(self, data: bytes = b"") -> None:
        self.fields = collections.defaultdict(list)
        stream = io.BytesIO(data)
        while stream.tell() < len(data):
            field, wire_type = divmod(read_varint(stream), 8)
            value = read_varint(stream)
            self.fields[field].append(value if wire_type == VARINT else stream.read(value))

    def number(self, field: int) -> int:
        return (self.fields[field] or [0])[-1]

    def text(self, field: int) -> str:
        return (self.fields[field] or [b""])[-1].decode(errors="replace")

    def message(self, field: int) -> "Message":
        return Message(b"".join(self.fields[field]))

    def messages(self, field: int) -> list["Message"]:
        return [Message(data) for data in self.fields[field]]

    def mapping(self, field: int) -> dict[str, str]:
        return dict(sorted((entry.text(1), entry.text(2)) for entry in self.messages(field)))


def read_varint(stream: io.BytesIO) -> int:
    byte = stream.read(1)[0]
    return byte if byte < 128 else byte - 128 + 128 * read_varint(stream)


def varint(value: int) -> bytes:
    return bytes([value]) if value < 128 else bytes([128 + value % 128]) + varint(value // 128)


def encode(field: int, value: int | str | bytes) -> bytes:
    if isinstance(value, int):
        return varint(field * 8 + VARINT) + varint(value)
    data = value.encode() if isinstance(value, str) else value
    return varint(field * 8 + LENGTH_DELIMITED) + varint(len(data)) + data


def call(socket: str, method: str, fields: list[tuple[int, int | str | bytes]], timeout: float,
         service: str = "RuntimeService") -> Message:
    """Call a method of a service. A timeout of 0 means none."""
    request = b"".join(encode(*field) for field in fields)
    ran = subprocess.run(
        ["curl", "--silent", "--show-error", "--http2-prior-knowledge", "--noproxy", "*", "--unix-socket", socket,
         "--max-time", str(timeout), "--header", "Content-Type: application/grpc", "--header", "TE: trailers",
         "--dump-header", "/dev/stderr", "--data-binary", "@-", f"http://localhost/runtime.v1.{service}/{method}"],
        input=len(request).to_bytes(5, "big") + request, capture_output=True)
    trailers = dict(re.findall(r"^grpc-(\w+): (.*?)\r?$", ran.stderr.decode(), re.MULTILINE))
    if trailers.get("status") != "0":
        raise RPCError(f"rpc error: {urllib.parse.unquote(trailers.get('message', ran.stderr.decode().strip()))}")
    return Message(ran.stdout[5:])
