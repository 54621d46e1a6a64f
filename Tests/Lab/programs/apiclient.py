"""What the lab's clients of a cluster's API share."""

import base64
import http.client
import json
import re
import ssl
import tempfile


def connections(kubeconfig, addresses):
    """Return a connection to each server by address, as the kubeconfig's administrator."""
    with open(kubeconfig, encoding="utf-8") as file:
        data = {name: base64.b64decode(value) for name, value in re.findall(r"([\w-]+)-data: (\S+)", file.read())}
    context = ssl.create_default_context(cadata=data["certificate-authority"].decode())
    with tempfile.NamedTemporaryFile() as pair:
        pair.write(data["client-certificate"] + b"\n" + data["client-key"])
        pair.flush()
        context.load_cert_chain(pair.name)
    return {address: http.client.HTTPSConnection(address, 6443, context=context) for address in addresses}


def call(connection, method, path, body, timeout):
    """Send one request, on a new connection if the last one was closed. Return the status and the body."""
    is_old = connection.sock is not None
    connection.timeout = timeout
    try:
        connection.request(method, path, body and json.dumps(body), {"Content-Type": "application/json"})
        connection.sock.settimeout(timeout)
        answer = connection.getresponse()
        return answer.status, answer.read()
    except (OSError, http.client.HTTPException) as problem:
        connection.close()
        if not is_old or isinstance(problem, TimeoutError):
            raise
    return call(connection, method, path, body, timeout)
