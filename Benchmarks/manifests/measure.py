"""Compares plans and applies of Kubernetes objects with kubectl; see ./run."""

import argparse
import json
import os
import platform
import statistics
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

import yaml
from cluster import LAB, Failure
from hosts import Hosts
from tools import Helix

Object = dict[str, Any]

LAB_DIRECTORY = Path(__file__).resolve().parents[2] / ".build/bench-lab"
# The title of each row, and the measurements of helix-infra and of kubectl that it compares.
ROWS = {
    "`apply`, new objects": ("new", "kubectl new"),
    "The same, if kubectl also waits for the Deployments": ("new", "kubectl complete"),
    "`apply`, changed label": ("changed", "kubectl changed"),
    "`apply`, removed objects; kubectl applies them": ("removed", "kubectl new"),
    "`plan`, unchanged objects; kubectl applies a label": ("plan", "kubectl changed"),
}
# Prints the time at the start, after the apply, and when the Deployments are complete, which helix-infra waits for.
#
# A dry run fails for the objects in a namespace that the same file creates.
PEER_SCRIPT = """set -e
date +%s.%N
k3s kubectl apply --server-side --dry-run=server -f /run/objects.json >/dev/null 2>&1 || :
k3s kubectl apply --server-side -f /run/objects.json >/dev/null
date +%s.%N
while k3s kubectl get deployments -o 'jsonpath={range .items[*]}x{..reason}{"\\n"}{end}' |
  grep -qv NewReplicaSetAvailable; do sleep 0.3; done
date +%s.%N
"""
SETTLE = """while k3s kubectl get replicasets,namespaces --no-headers | grep -q 'replicaset\\|Terminating'
do sleep 1; done; sleep 3"""


def manifest(number: int) -> Object:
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
    return {"apiVersion": version, "kind": kind, "metadata": metadata, **fields}


def as_json(objects: list[Object], revision: int) -> list[str]:
    """Return the objects with a label, whose change starts no rollout."""
    labels = {"labels": {"revision": str(revision)}}
    return [json.dumps(one | {"metadata": one["metadata"] | labels}) for one in objects]


class Cluster:
    """One server of the lab, and the project that manages it."""

    def __init__(self, hosts: Hosts, directory: Path, delay: int) -> None:
        """Install the server, with one object that stays."""
        self.hosts, self.helix = hosts, Helix(hosts, directory, delay)
        self.helix.version = hosts.version
        self.helix.settings = {"manifests": {"files": ["manifests"]}}
        self.helix.configure()
        self.helix.write("manifests/kept.yaml", manifest(-5))
        self.helix.write("objects.yaml", [{"hosts": "server", "roles": ["helix.infra.manifests"]}])
        self.helix.run([*self.helix.apply, "playbooks/site.yaml", "objects.yaml"])

    def with_kubectl(self, objects: list[str]) -> tuple[float, float]:
        """Return the seconds until kubectl has applied the objects, and until they are complete."""
        store = [
            "exec",
            "master-1",
            *self.hosts.options,
            "--",
            "sh",
            "-c",
            "cat >/run/objects.json",
        ]
        subprocess.run([LAB / "lab", *store], input="\n".join(objects), text=True, check=True)
        start, applied, complete = map(float, self.hosts.inside("master-1", PEER_SCRIPT).split())
        return applied - start, complete - start

    def with_helix(self, command: list[str], objects: list[str]) -> float:
        """Return the seconds of a command, if the manifests have these objects."""
        file = self.helix.directory / "manifests/more.yaml"
        if objects:
            file.write_text("\n---\n".join(objects))
        else:
            file.unlink()
        return self.helix.run([*command, "objects.yaml"]).wall

    def measure(self, objects: list[Object]) -> dict[str, float]:
        """Create, change and delete the objects with kubectl, and then with helix-infra."""
        new, changed = as_json(objects, 1), as_json(objects, 2)
        apply, plan = self.helix.apply, self.helix.dry_run
        seconds = {}
        self.hosts.inside("master-1", SETTLE)
        seconds["kubectl new"], seconds["kubectl complete"] = self.with_kubectl(new)
        seconds["kubectl changed"] = self.with_kubectl(changed)[0]
        self.hosts.inside("master-1", "k3s kubectl delete --wait=false -f /run/objects.json")
        self.hosts.inside("master-1", SETTLE)
        seconds["new"] = self.with_helix(apply, new)
        seconds["changed"] = self.with_helix(apply, changed)
        seconds["plan"] = self.with_helix(plan, changed)
        seconds["removed"] = self.with_helix([*apply, "--allow-data-loss"], [])
        print(", ".join(f"{name} {one:.1f} s" for name, one in seconds.items()), file=sys.stderr)
        return seconds


def main() -> None:
    """Create a cluster, measure each command, and print a table."""
    parser = argparse.ArgumentParser()
    parser.add_argument("--k3s", default="v1.34.3+k3s1")
    parser.add_argument("--objects", type=int, default=300)
    parser.add_argument("--bundle", type=Path)
    parser.add_argument("--delay", type=int, default=0)
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    if options.bundle:
        objects = list(filter(None, yaml.safe_load_all(options.bundle.read_text())))
    else:
        objects = [manifest(number) for number in range(options.objects)]
    with Hosts(LAB_DIRECTORY, 1, 0, options.k3s) as hosts, tempfile.TemporaryDirectory() as name:
        cluster = Cluster(hosts, Path(name), options.delay)
        rounds = [cluster.measure(objects) for _ in range(options.rounds)]
    medians = {title: statistics.median(one[title] for one in rounds) for title in rounds[0]}
    print(
        f"{len(objects)} objects on {options.k3s} with a delay of {options.delay} ms,"
        f" medians of {options.rounds}; {platform.machine()}, {os.cpu_count()} cores\n"
    )
    print("| command | helix-infra | kubectl | ratio |\n|---|---|---|---|")
    for title, names in ROWS.items():
        ours, theirs = (medians[name] for name in names)
        print(f"| {title} | {ours:.1f} s | {theirs:.1f} s | {ours / theirs:.2f} |")


if __name__ == "__main__":
    try:
        main()
    except Failure as failure:
        sys.exit(f"error: {failure}")
