"""`k3s crictl`: the commands that helix-infra uses, against the real containerd. Any other is an error.

Options and output are those of cri-tools cmd/crictl (container.go, exec.go, image.go and util.go). Field numbers are
those of cri-api pkg/apis/runtime/v1/api.proto.
"""

import argparse
import json

from standin import cri, log, paths, reconciler

STATES = ("CONTAINER_CREATED", "CONTAINER_RUNNING", "CONTAINER_EXITED", "CONTAINER_UNKNOWN")


def describe(container: cri.Message) -> dict:
    """Return a Container in protobuf's JSON form."""
    metadata, image = container.message(3), container.message(4)
    return {
        "id": container.text(1), "podSandboxId": container.text(2),
        "metadata": {"name": metadata.text(1), "attempt": metadata.number(2)},
        "image": {"image": image.text(1), "annotations": image.mapping(2), "userSpecifiedImage": image.text(18)},
        "imageRef": container.text(5), "state": STATES[container.number(6)], "createdAt": str(container.number(7)),
        "labels": container.mapping(8), "annotations": container.mapping(9)}


def list_containers(options: argparse.Namespace) -> None:
    found = cri.call(paths.CONTAINERD_SOCKET, "ListContainers", [], options.request_timeout).messages(1)
    containers = map(describe, sorted(found, key=lambda container: -container.number(7)))
    shown = [container for container in containers if options.all or container["state"] == "CONTAINER_RUNNING"]
    print(json.dumps({"containers": shown}, indent=2))


def stop(options: argparse.Namespace) -> None:
    """Stop a container. Without a timeout, containerd sends SIGKILL at once."""
    cri.call(paths.CONTAINERD_SOCKET, "StopContainer", [(1, options.id), (2, options.timeout)],
             options.request_timeout + options.timeout)
    print(options.id)


def execute(options: argparse.Namespace) -> None:
    fields = [(1, options.id), *((2, word) for word in options.words), (3, options.timeout)]
    result = cri.call(paths.CONTAINERD_SOCKET, "ExecSync", fields,
                      options.timeout and options.request_timeout + options.timeout)
    if result.number(3):
        raise cri.RPCError(f"command '{' '.join(options.words)}' exited with {result.number(3)}: {result.text(2)}")
    print(result.text(1), result.text(2), sep="\n")


def request_image(method: str, image: str, timeout: float) -> cri.Message:
    return cri.call(paths.CONTAINERD_SOCKET, method, [(1, cri.encode(1, image))], timeout, "ImageService")


def pull(options: argparse.Namespace) -> None:
    """Pull an image. The request timeout does not apply."""
    print("Image is up to date for", request_image("PullImage", options.image, 0).text(1))


def inspect_image(options: argparse.Namespace) -> None:
    identifier = request_image("ImageStatus", options.image, options.request_timeout).message(1).text(1)
    if not identifier:
        raise cri.RPCError(f'no such image "{options.image}" present')
    print(json.dumps({"status": {"id": identifier}}, indent=2))


def parse(arguments: list[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser("crictl", allow_abbrev=False)
    parser.add_argument("--timeout", "-t", dest="request_timeout", type=reconciler.parse_duration, default=2)
    commands = parser.add_subparsers(dest="command", required=True)
    lister, stopper, executor = (commands.add_parser(name, allow_abbrev=False) for name in ("ps", "stop", "exec"))
    lister.add_argument("--all", "-a", action="store_true")
    lister.add_argument("--output", "-o", choices=["json"], required=True)
    stopper.add_argument("--timeout", "-t", type=int, default=0)
    stopper.add_argument("id")
    executor.add_argument("--sync", "-s", action="store_true", required=True)
    executor.add_argument("--timeout", type=int, default=0)
    executor.add_argument("id")
    executor.add_argument("words", nargs=argparse.REMAINDER)
    for name in ("pull", "inspecti"):
        commands.add_parser(name, allow_abbrev=False).add_argument("image")
    return parser.parse_args(arguments)


def run(arguments: list[str]) -> int:
    options = parse(arguments)
    commands = {"ps": list_containers, "stop": stop, "exec": execute, "pull": pull, "inspecti": inspect_image}
    try:
        commands[options.command](options)
    except cri.RPCError as problem:
        log.fatal(str(problem))
    return 0
