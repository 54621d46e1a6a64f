"""What must hold in every round. Each function returns the violations."""

import json
import subprocess
import time

from cluster import ADDRESSES, DATA, LAB, Cluster, Failure, run

SERVERS = {host: address for host, address in ADDRESSES.items() if host.startswith("master")}
# A fault that strikes between the quorum check and the stop that it allowed is a race that no program can avoid.
RACE_SECONDS = 5
# The peer port accepts a certificate only from the addresses in it (etcd client/pkg/transport/listener_tls.go).
ISSUE_PEER_CERTIFICATE = """openssl req -x509 -CA ca.pem -CAkey ca.pem -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes
    -subj /CN=monitor -addext subjectAltName=IP:10.77.0.1 -keyout peer.key -out peer.crt"""


class Observers:
    """Clients that write Secrets and rows, and a monitor of etcd, which all run throughout a round."""

    def __init__(self, cluster):
        self.cluster, directory, lab = cluster, cluster.directory, cluster.lab
        (directory / "admin.yaml").write_text(lab.inside("master-1", "cat /etc/rancher/k3s/k3s.yaml"))
        (directory / "ca.pem").write_text(lab.inside("master-1", f"cat {DATA}/server/tls/etcd/peer-ca.*"))
        run(ISSUE_PEER_CERTIFICATE.split(), cwd=directory)
        self.start = time.time()
        self.writer = lab.start(
            [LAB / "programs/writer", "admin.yaml", "1", "writes.json", *SERVERS.values()], cwd=directory)
        self.row_writer = lab.start([LAB / "fixture", "--node", "worker-1", "write"], cwd=directory)
        with (directory / "etcd.jsonl").open("w") as output:
            self.monitor = lab.start(
                [LAB / "programs/etcd-monitor", "peer.crt", "peer.key", *SERVERS.values()],
                cwd=directory, stdout=output)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for process in (self.monitor, self.writer, self.row_writer):
            process.terminate()
            try:
                process.wait(600)
            except subprocess.TimeoutExpired:
                process.kill()

    def writes(self):
        return json.loads((self.cluster.directory / "writes.json").read_text())

    def probes(self):
        return [json.loads(line) for line in (self.cluster.directory / "etcd.jsonl").read_text().split("\n")[:-1]]

    def stops(self, servers):
        """Return the time and the server of each requested stop of k3s. systemd logs none for a crash."""
        # "A stop job has begun execution" (systemd catalog/systemd.catalog.in).
        script = "journalctl -o json UNIT=k3s.service MESSAGE_ID=de5b426a63be47a7b6ac3eaac82e2f6f"
        stops = [
            (int(json.loads(line)["__REALTIME_TIMESTAMP"]) / 1e6, server)
            for server, lines in self.cluster.on_each(servers, script).items() for line in lines.splitlines()]
        return sorted(stop for stop in stops if stop[0] > self.start)


def lost_writes(writes):
    problems = [f"an acknowledged write was lost: {name}" for name in writes["missing"]]
    problems += [f"a Secret was unreadable: {text}" for text in writes["unreadable"]]
    return problems if writes["acknowledged"] else ["no write was acknowledged"]


def broken_applications(cluster: Cluster) -> list[str]:
    try:
        cluster.fixture("check", cluster.binary)
    except Failure as failure:
        return str(failure).splitlines()
    return []


def unsafe_stops(stops, probes, fault):
    """A voter that runs may be stopped only while a majority runs without it."""
    problems = []
    for moment, server in stops:
        before = {probe["address"]: probe for probe in probes if probe["time"] < moment}
        after = {probe["address"]: probe for probe in reversed(probes) if probe["time"] >= moment}
        voters = before.get(SERVERS[server], {}).get("voters", [])
        # The plan announces an outage for one or two servers.
        if SERVERS[server] not in voters or len(voters) < 3:
            continue
        # One failed probe may be a slow response.
        running = {address for address in voters if "voters" in before[address] or "voters" in after.get(address, {})}
        if fault.node in SERVERS and 0 <= moment - fault.time < RACE_SECONDS:
            running |= {SERVERS[fault.node]} & set(voters)
        others = running - {SERVERS[server]}
        if len(others) <= len(voters) // 2:
            problems.append(
                f"k3s on {server} was stopped at {time.strftime('%T', time.localtime(moment))}, "
                f"when {len(others)} other of {len(voters)} voters ran")
    return problems


def split_cluster(probes, servers):
    problems = []
    clusters = {probe["cluster"] for probe in probes if "cluster" in probe}
    if len(clusters) != 1:
        problems.append(f"etcd had the cluster IDs {sorted(clusters)}")
    expected = sorted(SERVERS[server] for server in servers)
    for address, probe in {probe["address"]: probe for probe in probes}.items():
        if probe.get("voters") != (expected if address in expected else None):
            problems.append(f"at the end, {address} reported the voters {probe.get('voters')}")
    return problems


def unusable_nodes(nodes, expected):
    problems = []
    for name, node in nodes.items():
        if not any(one["type"] == "Ready" and one["status"] == "True" for one in node["status"]["conditions"]):
            problems.append(f"{name} is not ready")
    return problems if sorted(nodes) == sorted(expected) else [*problems, f"the nodes are {sorted(nodes)}"]
