"""Measures plans and applies of Kubernetes objects in a lab that runs; see ./run."""

import argparse
import os
import pathlib
import platform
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

# The lab's k3s runs this kubectl. Mounts inside the server replace it with a wrapper that counts its calls.
COUNT_CALLS = r"""
kubectl=/opt/lab-components/kubernetes-1.29.4/kubectl
mkdir /var/lib/benchmark
cd /var/lib/benchmark
touch kubectl calls
printf '#!/bin/sh\necho >>%s/calls\nexec %s/kubectl "$@"\n' "$PWD" "$PWD" >wrapper
chmod +x wrapper
mount --bind --make-private "$kubectl" kubectl
mount --bind wrapper "$kubectl"
"""
TAKE_CALLS = "wc -l </var/lib/benchmark/calls; : >/var/lib/benchmark/calls"


def on_server(lab: pathlib.Path, script: str) -> str:
    """Run a script as root on the lab's server, and return its output."""
    command = [ROOT / "Tests/Lab/lab", "exec", "--name", "bench", "--dir", lab, "master-1", "--"]
    return subprocess.check_output([*command, "sh", "-ec", script], text=True)


def manifest(number: int) -> str:
    """Return a ConfigMap, or a Deployment, whose rollout is asked for, too."""
    if number % 2:
        return (
            f"apiVersion: apps/v1\nkind: Deployment\nmetadata: {{ name: web-{number}, namespace: default }}\n"
            f"spec:\n  replicas: 0\n  selector: {{ matchLabels: {{ app: web-{number} }} }}\n  template:\n"
            f"    metadata: {{ labels: {{ app: web-{number} }} }}\n"
            "    spec: { containers: [{ name: web, image: registry.invalid/web }] }\n---\n"
        )
    return (
        f"apiVersion: v1\nkind: ConfigMap\nmetadata: {{ name: map-{number}, namespace: default }}\n"
        f"data: {{ number: '{number}' }}\n---\n"
    )


def main() -> None:
    """Create a cluster, measure each command, and print a table."""
    parser = argparse.ArgumentParser()
    parser.add_argument("lab", type=pathlib.Path)
    parser.add_argument("--objects", type=int, default=100)
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        example = [ROOT / "Tests/Lab/example", "--no-apps", "--set-up", BINARY, folder, options.lab]
        subprocess.run(example, check=True, capture_output=True)
        (folder / "inventory/hosts.yaml").write_text(HOSTS)
        with (folder / "inventory/cluster.yaml").open("a") as cluster:
            cluster.write("\nmanifests: { files: [manifests] }\n")
        (folder / "manifests").mkdir()
        (folder / "playbooks/objects.yaml").write_text(PLAY)
        reach = [ROOT / "Tests/Lab/lab", "run", "--name", "bench", "--dir", options.lab, "--"]
        homes = [f"XDG_CACHE_HOME={options.lab}/cache", f"XDG_CONFIG_HOME={options.lab}/config"]
        helix = [*reach, "env", *homes, BINARY]
        apply = [*helix, "apply", "--auto-approve"]
        plan = [*helix, "plan"]
        (folder / "manifests/maps.yaml").write_text(manifest(0))
        timed(apply, folder)
        timed([*apply, "playbooks/objects.yaml"], folder)
        on_server(options.lab, COUNT_CALLS)

        def report(title: str, command: list, rounds: int) -> None:
            walls, calls = [], []
            for _ in range(rounds):
                walls.append(timed([*command, "playbooks/objects.yaml"], folder).wall)
                calls.append(int(on_server(options.lab, TAKE_CALLS)))
            print(f"| {title} | {statistics.median(walls):.0f} ms | {max(calls)} |")

        print(
            f"medians of {options.rounds} plans, and one apply; {platform.machine()}, {os.cpu_count()} cores\n\n"
            "| command | wall | kubectl calls |\n|---|---|---|"
        )
        count = options.objects
        report("plan, 1 unchanged object", [*plan, "--detailed-exitcode"], options.rounds)
        (folder / "manifests/more.yaml").write_text(
            "".join(manifest(number + 1) for number in range(count))
        )
        report(f"plan, {count} new objects", plan, options.rounds)
        report(f"apply, {count} new objects", apply, 1)
        report(
            f"plan, {count + 1} unchanged objects", [*plan, "--detailed-exitcode"], options.rounds
        )
        (folder / "manifests/more.yaml").unlink()
        report(f"plan, {count} removed objects", plan, options.rounds)


if __name__ == "__main__":
    main()
