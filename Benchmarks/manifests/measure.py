"""Compares plans and applies of Kubernetes objects with kubectl, in a lab that runs; see ./run."""

import argparse
import json
import os
import pathlib
import platform
import re
import statistics
import subprocess
import tempfile

from measuring import BINARY, timed

ROOT = pathlib.Path(__file__).resolve().parents[2]
HOSTS = """all:
  children:
    k3s_cluster:
      vars: { packages: [sudo] }
      children:
        master: { hosts: { master-1: { ansible_host: 10.77.0.11 } } }
        worker:
"""
PLAY = "- hosts: k3s_cluster\n  become: true\n  roles: [helix.infra.manifests]\n"

PEER = "kubectl: dry run and apply"
# Prints the time at the start, after the apply, and when the Deployments are complete, which helix-infra waits for.
PEER_SCRIPT = """
cat >/run/objects.json
date +%s.%N
k3s kubectl apply --server-side --dry-run=server -f /run/objects.json >/dev/null
k3s kubectl apply --server-side -f /run/objects.json >/dev/null
date +%s.%N
while k3s kubectl get deployments -o 'jsonpath={range .items[*]}x{..reason}{"\\n"}{end}' |
  grep -qv NewReplicaSetAvailable; do sleep 0.5; done
date +%s.%N
k3s kubectl delete --wait=false -f /run/objects.json >/dev/null
"""
SETTLE = 'while [ -n "$(k3s kubectl get replicasets -o name)" ]; do sleep 1; done; sleep 3'


def manifest(number: int) -> str:
    """Return a ConfigMap, ServiceAccount, Role, headless Service or Deployment without replicas."""
    name = f"app-{number // 5}"
    labels = {"app": name}
    pod = {"containers": [{"name": "web", "image": "registry.invalid/web"}]}
    deployment = {
        "replicas": 0,
        "selector": {"matchLabels": labels},
        "template": {"metadata": {"labels": labels}, "spec": pod},
    }
    rule = {"apiGroups": [""], "resources": ["pods"], "verbs": ["get"]}
    version, kind, fields = [
        ("v1", "ConfigMap", {"data": labels}),
        ("v1", "ServiceAccount", {"automountServiceAccountToken": False}),
        ("rbac.authorization.k8s.io/v1", "Role", {"rules": [rule]}),
        ("v1", "Service", {"spec": {"clusterIP": "None", "selector": labels}}),
        ("apps/v1", "Deployment", {"spec": deployment}),
    ][number % 5]
    metadata = {"name": name, "namespace": "default"}
    return json.dumps({"apiVersion": version, "kind": kind, "metadata": metadata, **fields})


class Cluster:
    """One server of the lab, and the project that manages it."""

    def __init__(self, lab: pathlib.Path, folder: pathlib.Path, version: str) -> None:
        """Install the server, with one object that stays."""
        self.lab, self.folder = lab, folder
        subprocess.run([ROOT / "Tests/Lab/mirror", lab, version], check=True, capture_output=True)
        example = [ROOT / "Tests/Lab/example", "--no-apps", "--set-up", BINARY, folder, lab]
        subprocess.run(example, check=True, capture_output=True)
        (folder / "inventory/hosts.yaml").write_text(HOSTS)
        settings = folder / "inventory/cluster.yaml"
        text = re.sub(r"version: v1\S+", f"version: {version}", settings.read_text(), count=1)
        settings.write_text(text + "\nmanifests: { files: [manifests] }\n")
        (folder / "manifests").mkdir()
        (folder / "manifests/kept.yaml").write_text(manifest(-5))
        (folder / "playbooks/objects.yaml").write_text(PLAY)
        self.helix("apply", "--auto-approve", playbook="site")
        self.helix("apply", "--auto-approve")

    def helix(self, *words: str, playbook: str = "objects") -> float:
        """Run helix-infra, and return its seconds."""
        reach = [ROOT / "Tests/Lab/lab", "run", "--name", "bench", "--dir", self.lab, "--"]
        homes = [f"XDG_CACHE_HOME={self.lab}/cache", f"XDG_CONFIG_HOME={self.lab}/config"]
        command = [*reach, "env", *homes, BINARY, *words, f"playbooks/{playbook}.yaml"]
        return timed(command, self.folder).wall / 1000

    def on_server(self, script: str, text: str = "") -> str:
        """Run a script as root on the server, and return its output."""
        command = [ROOT / "Tests/Lab/lab", "exec", "--name", "bench", "--dir", self.lab, "master-1"]
        return subprocess.check_output([*command, "--", "sh", "-ec", script], text=True, input=text)

    def measure(self, objects: list[str]) -> dict[str, float]:
        """Create and delete the objects with kubectl, and then with helix-infra."""
        self.on_server(SETTLE)
        start, applied, ready = map(float, self.on_server(PEER_SCRIPT, "\n".join(objects)).split())
        seconds = {
            PEER: applied - start,
            "The same, until the Deployments are complete": ready - start,
        }
        self.on_server(SETTLE)
        file = self.folder / "manifests/more.yaml"
        file.write_text("\n---\n".join(objects))
        seconds["`plan`, new objects"] = self.helix("plan")
        seconds["`apply`, new objects"] = self.helix("apply", "--auto-approve")
        seconds["`plan`, unchanged objects"] = self.helix("plan", "--detailed-exitcode")
        file.unlink()
        seconds["`apply`, removed objects"] = self.helix("apply", "--auto-approve")
        return seconds


def main() -> None:
    """Create a cluster, measure each command, and print a table."""
    parser = argparse.ArgumentParser()
    parser.add_argument("lab", type=pathlib.Path)
    parser.add_argument("--k3s", default="v1.34.3+k3s1")
    parser.add_argument("--objects", type=int, default=300)
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    objects = [manifest(number) for number in range(options.objects)]
    with tempfile.TemporaryDirectory() as name:
        cluster = Cluster(options.lab, pathlib.Path(name), options.k3s)
        rounds = [cluster.measure(objects) for _ in range(options.rounds)]
    medians = {title: statistics.median(one[title] for one in rounds) for title in rounds[0]}
    print(
        f"{options.objects} objects on {options.k3s}, medians of {options.rounds};"
        f" {platform.machine()}, {os.cpu_count()} cores\n\n| command | wall | ratio |\n|---|---|---|"
    )
    for title, seconds in medians.items():
        print(f"| {title} | {seconds:.1f} s | {seconds / medians[PEER]:.2f} |")


if __name__ == "__main__":
    main()
