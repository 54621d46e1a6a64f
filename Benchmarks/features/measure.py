"""Times each feature once, and ranks the features by the seconds lost; see ./run."""

import argparse
import json
import shutil
import sys
import tempfile
from pathlib import Path
from typing import NamedTuple

from cluster import Failure
from hosts import Hosts
from measuring import BINARY
from project import NEXT_VERSION, SIZES, VERSION, Project

LAB_DIRECTORY = Path(__file__).resolve().parents[2] / ".build/bench-lab"
# The run records, for `helix-infra report`.
RECORDS = BINARY.parent / "bench-runs"
SECRETS = "secrets/many.sops.yaml"
DELEGATED = """- hosts: k3s_cluster
  gather_facts: false
  tasks: [{ ansible.builtin.blockinfile: { path: /etc/delegated, block: text, create: true } }]
"""
FILL_ETCD = """for n in $(seq {0}); do
  on master-1 "head -c 1000000 /dev/urandom | k3s kubectl create configmap data-$n --from-file=data=/dev/stdin"
done"""


class Feature(NamedTuple):
    """The shell scripts of both sides, and the untimed preparation of helix-infra's."""

    ours: str
    by_hand: str
    preparation: str = ":"


def set_version(old: str, new: str) -> str:
    """Return the command that changes the version in cluster.yaml."""
    return f"sed -i 's/{old}/{new}/' inventory/cluster.yaml"


APPLY = "task apply -- --auto-approve"
ANSIBLE = "ansible-playbook -i inventory/hosts.yaml -f 10 --check --diff"
FEATURES = {
    "status": Feature("task status", "on master-1 'k3s kubectl get nodes,pods -A'"),
    "logs": Feature(
        "helix-infra logs k3s_cluster -n 1000", 'together "$servers $agents" read_journal'
    ),
    # Ansible's modprobe needs /proc/modules, which the lab's kernel may lack.
    "drift": Feature(
        "helix-infra drift", f"{ANSIBLE} -e '{{kernel_modules: []}}' playbooks/prepare.yaml"
    ),
    "delegated play": Feature(
        "task plan -- playbooks/site.yaml delegated.yaml",
        f"{ANSIBLE} delegated.yaml",
        f"{APPLY} delegated.yaml",
    ),
    "secrets decrypt": Feature(f"helix-infra secrets decrypt {SECRETS}", f"sops -d {SECRETS}"),
    "secrets set": Feature(
        f"printf new | helix-infra secrets set {SECRETS} '[\"key-1\"]'",
        f"sops set {SECRETS} '[\"key-2\"]' '\"new\"'",
    ),
    "secrets rotate": Feature(f"helix-infra secrets rotate {SECRETS}", f"sops rotate -i {SECRETS}"),
    "snapshot": Feature(
        "task snapshot -- --auto-approve", "on master-1 'k3s etcd-snapshot save --name by-hand'"
    ),
    "node remove": Feature(
        "helix-infra node remove worker-1 --auto-approve", "remove_agent worker-1"
    ),
    "node add": Feature(APPLY, f"add_agent {VERSION} worker-1"),
    # The lab's k3s lacks `token rotate` and `rotate-keys`, so for these, and for a new CA, only the restarts count.
    "token rotate": Feature(
        "helix-infra token rotate --auto-approve",
        "restart_servers :",
        "printf a-new-token-for-the-benchmark |"
        " helix-infra secrets set secrets/cluster.sops.yaml '[\"k3s-token\"]'",
    ),
    "rotate-keys": Feature(
        "helix-infra secrets-encrypt rotate-keys --auto-approve", "restart_servers :"
    ),
    "certificate rotate": Feature(
        "helix-infra certificate rotate --auto-approve", "restart_all 'k3s certificate rotate'"
    ),
    "rotate-ca": Feature("helix-infra certificate rotate-ca --auto-approve", "restart_all :"),
    "restore": Feature(
        "helix-infra etcd restore $(cat snapshot-name) --auto-approve",
        "restore last",
        "task snapshot -- --auto-approve --name last;"
        ' on master-1 "ls $data/server/db/snapshots" | grep ^last >snapshot-name',
    ),
    "upgrade rollback": Feature(
        "task upgrade:rollback -- --auto-approve",
        f'together "$servers $agents" upload {VERSION}; restart_all :',
        f"{set_version(VERSION, NEXT_VERSION)}; {APPLY}; {set_version(NEXT_VERSION, VERSION)}",
    ),
}


def install(project: Project) -> None:
    """Create the cluster and its data."""
    values = {f"key-{n}": f"value {n}" for n in range(project.size.secrets)}
    (project.directory / SECRETS).write_text(json.dumps(values))
    (project.directory / "delegated.yaml").write_text(DELEGATED)
    project.seconds(f"helix-infra secrets encrypt -i {SECRETS}; {APPLY}")
    project.seconds(FILL_ETCD.format(project.size.etcd_mib))


def measure(project: Project, features: dict[str, Feature]) -> dict[str, tuple[float, float]]:
    """Return the seconds of both sides; helix-infra's come first, because it would notice the other changes."""
    ours = {}
    for name, feature in features.items():
        project.seconds(feature.preparation)
        ours[name] = project.seconds(feature.ours)
        print(f"helix-infra: {name}: {ours[name]:.2f} s", file=sys.stderr)
    shutil.rmtree(RECORDS, ignore_errors=True)
    shutil.copytree(project.directory / ".helix-infra/runs", RECORDS)
    seconds = {}
    for name, feature in features.items():
        seconds[name] = (ours[name], project.seconds(feature.by_hand))
        print(f"by hand: {name}: {seconds[name][1]:.2f} s", file=sys.stderr)
    return seconds


def main() -> None:
    """Print a table, with the largest loss first."""
    parser = argparse.ArgumentParser()
    parser.add_argument("--size", choices=SIZES, default="large")
    parser.add_argument("--only", action="append", choices=FEATURES)
    options = parser.parse_args()
    size = SIZES[options.size]
    features = {name: one for name, one in FEATURES.items() if name in (options.only or FEATURES)}
    with (
        Hosts(LAB_DIRECTORY, size.servers, size.agents, VERSION) as hosts,
        tempfile.TemporaryDirectory() as directory,
    ):
        project = Project(hosts, Path(directory), size)
        install(project)
        seconds = measure(project, features)
    print(f"{size}\n\n| feature | helix-infra | by hand | lost |\n|---|---|---|---|")
    for name, (ours, theirs) in sorted(seconds.items(), key=lambda row: row[1][1] - row[1][0]):
        print(f"| {name} | {ours:.2f} s | {theirs:.2f} s | {ours - theirs:.1f} s |")


if __name__ == "__main__":
    try:
        main()
    except Failure as failure:
        sys.exit(f"error: {failure}")
