"""The example project on lab hosts, and the shell in which both sides are timed."""

import json
import shutil
import subprocess
import time
from pathlib import Path
from typing import NamedTuple

from cluster import LAB, Failure, run
from hosts import Hosts
from measuring import BINARY

# The rotations require Kubernetes 1.32 or later.
VERSION = "v1.34.3+k3s1"
NEXT_VERSION = "v1.34.3+k3s2"


class Size(NamedTuple):
    """The cluster, and the amount of data in it and in the project."""

    servers: int
    agents: int
    secrets: int
    etcd_mib: int


SIZES = {"small": Size(1, 1, 10, 0), "large": Size(3, 4, 3000, 30)}


class Project:
    """A cluster without pods and without canary watches, so that helix-infra has no deliberate waits."""

    def __init__(self, hosts: Hosts, directory: Path, size: Size) -> None:
        self.hosts, self.directory, self.size = hosts, directory, size
        run([LAB / "mirror", hosts.directory, NEXT_VERSION])
        example = [LAB / "example", "--no-apps", "--set-up", BINARY, "--endpoint", "10.77.0.11"]
        run([*example, directory, hosts.directory])
        self.write_inventory()
        self.edit("v1.29.4+k3s1", VERSION)
        self.edit("disable: [", "disable: [coredns, ")
        self.edit("strategy: controller", "strategy: ssh")
        self.edit("\nk3s:\n", "\nrollout: { watch: 0s }\nk3s:\n")
        logins = "".join(f"Host {name}\n HostName {ip}\n" for name, ip in hosts.nodes.items())
        logins += "Host *\n User ops\n IdentityFile .lab/id_ed25519\n"
        (directory / "ssh_config").write_text(logins + " UserKnownHostsFile .lab/known_hosts\n")
        shutil.copy(Path(__file__).with_name("by-hand.sh"), directory)

    def write_inventory(self) -> None:
        """List the lab's hosts in the example's groups."""
        children = {
            group: {"hosts": {name: {"ansible_host": ip} for name, ip in hosts.items()}}
            for group, hosts in (("master", self.hosts.servers), ("worker", self.hosts.agents))
        }
        inventory = {"k3s_cluster": {"vars": {"packages": ["sudo"]}, "children": children}}
        (self.directory / "inventory/hosts.yaml").write_text(json.dumps(inventory))

    def edit(self, old: str, new: str) -> None:
        """Replace a text in cluster.yaml."""
        file = self.directory / "inventory/cluster.yaml"
        if old not in file.read_text():
            raise Failure(f'cluster.yaml has no "{old}"')
        file.write_text(file.read_text().replace(old, new))

    def seconds(self, script: str) -> float:
        """Run a script that must succeed, with the functions of by-hand.sh, and return its seconds."""
        prelude = f"""
            PATH={BINARY.parent}:$PATH
            servers='{" ".join(self.hosts.servers)}' agents='{" ".join(self.hosts.agents)}'
            . ./by-hand.sh
            exec 3>&1 >&2
            date +%s.%N >&3
        """
        process = self.hosts.start(
            ["bash", "-euo", "pipefail", "-c", f"{prelude}{script}\ndate +%s.%N >&3"],
            cwd=self.directory,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        )
        times, output = process.communicate()
        if process.returncode:
            raise Failure(f"{script} failed:\n{output[-4000:]}")
        start, end = map(float, times.split())
        # The rest of a node's start must not slow down the next measurement.
        time.sleep(min(3, end - start))
        return end - start
