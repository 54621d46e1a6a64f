"""The lab's hosts: their state, their etcd members, and the time that a restart needs without a tool."""

import contextlib
import hashlib
import json
import random
import time
import zipfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Self

from cluster import DATA, LAB, Lab, run, wait_until
from invariants import ISSUE_PEER_CERTIFICATE

VERSION = "v1.30.3+k3s1"
# The lab's stand-in can be built as any k3s revision.
UPGRADES = ("v1.30.3+k3s2", "v1.30.3+k3s3")
# k3s keeps its binary below 80 MiB (k3s scripts/binary_size_check.sh).
K3S_MIB = 70
ENDPOINT = "10.77.0.11"
POD_ON_EACH_NODE = """apiVersion: apps/v1
kind: DaemonSet
metadata: { name: web, namespace: default }
spec:
  selector: { matchLabels: { app: web } }
  template:
    metadata: { labels: { app: web } }
    spec: { containers: [{ name: web, image: "lab/web:1" }] }
"""


def kubernetes(version: str) -> str:
    """Return the lab's component with the Kubernetes programs of a k3s version."""
    return f"kubernetes-{version[1:].split('+')[0]}"


def unit(node: str) -> str:
    """Return the name of the k3s service on a node."""
    return "k3s" if node.startswith("master") else "k3s-agent"


def pad(binary: Path) -> None:
    """Enlarge the lab's k3s file with incompressible data, and update the release's checksums."""
    # The official binary is a link into the cache.
    if binary.is_symlink():
        return
    before = hashlib.sha256(binary.read_bytes()).hexdigest()
    padding = random.Random(0).randbytes((K3S_MIB << 20) - binary.stat().st_size)
    with zipfile.ZipFile(binary, "a") as archive:
        archive.writestr(zipfile.ZipInfo("padding"), padding)
    after = hashlib.sha256(binary.read_bytes()).hexdigest()
    for sums in binary.parent.glob("sha256sum-*.txt"):
        sums.write_text(sums.read_text().replace(before, after))


def preload_components(version: str) -> None:
    """Read the programs that all hosts share, so that the first run is not slower than later ones."""
    names = ["etcd", "runtime-trixie", kubernetes(version)]
    directories = run([LAB / "components", *names]).splitlines()
    run(["sh", "-c", 'find "$@" -type f -exec cat {} + >/dev/null', "sh", *directories])


class Hosts(Lab):
    """New hosts without k3s."""

    def __init__(self, directory: Path, servers: int, agents: int, version: str = VERSION) -> None:
        super().__init__(directory)
        self.version = version
        self.servers = {f"master-{n}": f"10.77.0.1{n}" for n in range(1, servers + 1)}
        self.agents = {f"worker-{n}": f"10.77.0.2{n}" for n in range(1, agents + 1)}
        self.nodes = self.servers | self.agents
        # With a fixed name, the next run can remove the lab of one that was killed.
        self.options = ["--name", "bench", "--dir", str(directory)]
        self.k3s = directory / "mirror" / version / "k3s"

    def __enter__(self) -> Self:
        self("down")
        with contextlib.ExitStack() as failure:
            failure.callback(self, "down")
            self("up", "--servers", str(len(self.servers)), "--agents", str(len(self.agents)))
            run([LAB / "mirror", self.directory, self.version])
            pad(self.k3s)
            preload_components(self.version)
            for node in self.nodes:
                self.inside(node, "timeout 120 systemctl is-system-running --wait || :")
            run(["sync", "--file-system", self.directory])
            failure.pop_all()
        return self

    def invocations(self) -> dict[str, str]:
        """Return an ID for the current k3s process of each node."""
        show = "systemctl show -p InvocationID"
        return {node: self.inside(node, f"{show} {unit(node)}") for node in self.nodes}

    def await_nodes(self, max_pods: int) -> None:
        """Wait until all nodes are ready, and report a limit of pods."""
        cells = '{.status.conditions[?(@.type=="Ready")].status}/{.status.capacity.pods}'
        query = f"k3s kubectl get nodes -o jsonpath='{{range .items[*]}}{cells} {{end}}' || :"
        expected = [f"True/{max_pods}"] * len(self.nodes)
        wait_until(
            f"all nodes are ready with max-pods={max_pods}",
            lambda: self.inside("master-1", query).split() == expected,
        )

    def start_pods(self) -> None:
        """Run one pod on each node."""
        script = (
            'printf %s "$1" | k3s kubectl apply -f - && k3s kubectl rollout status daemonset/web'
        )
        self.inside("master-1", f"{script} --timeout=10m", POD_ON_EACH_NODE)

    @contextlib.contextmanager
    def without_pods(self) -> Iterator[None]:
        """Keep CoreDNS, the only pod, from running; k3s applies its manifest at each start."""
        quota = "k3s kubectl -n kube-system {} quota no-pods"
        self.inside("master-1", quota.format("create") + " --hard=pods=0")
        self.inside("master-1", "k3s kubectl -n kube-system delete pods --all")
        yield
        self.inside("master-1", quota.format("delete"))
        # The ReplicaSet would retry only after its backoff.
        self.inside("master-1", "k3s kubectl -n kube-system delete replicasets --all")

    @contextlib.contextmanager
    def monitor_etcd(self, directory: Path) -> Iterator[Path]:
        """Probe all etcd members, and yield the file with the results."""
        authority = self.inside("master-1", f"cat {DATA}/server/tls/etcd/peer-ca.*")
        (directory / "ca.pem").write_text(authority)
        run(ISSUE_PEER_CERTIFICATE.split(), cwd=directory)
        probes = directory / "etcd.jsonl"
        command = [LAB / "programs/etcd-monitor", "peer.crt", "peer.key", *self.servers.values()]
        with probes.open("w") as output:
            monitor = self.start(command, cwd=directory, stdout=output)
        try:
            wait_until("etcd responds", lambda: '"voters"' in probes.read_text())
            yield probes
        finally:
            monitor.terminate()
            monitor.wait()

    def restart_floor(self) -> float:
        """Return the time that systemd needs to restart k3s in the order of a rollout."""
        canary, *others = self.agents
        seconds = 0.0
        for nodes in [*([server] for server in self.servers), [canary], others]:
            seconds += self.restart(nodes)
            # The rest of a node's start must not slow down the next one.
            time.sleep(10)
        return seconds

    def restart(self, nodes: list[str]) -> float:
        """Restart k3s on nodes at once, and return the longest time until it is active."""

        def seconds(node: str) -> float:
            script = f"date +%s.%N && timeout 600 systemctl restart {unit(node)} && date +%s.%N"
            start, end = map(float, self.inside(node, script).split())
            return end - start

        with ThreadPoolExecutor() as pool:
            return max(pool.map(seconds, nodes), default=0)


def most_voters_down(probes: Path) -> int:
    """Return the highest number of etcd members whose latest probe had failed at the same time."""
    down: set[str] = set()
    most = 0
    for probe in map(json.loads, probes.read_text().split("\n")[:-1]):
        (down.discard if "voters" in probe else down.add)(probe["address"])
        most = max(most, len(down))
    return most
