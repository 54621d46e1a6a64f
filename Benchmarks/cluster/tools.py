"""The projects of both tools, which describe the same cluster."""

import json
import os
import shlex
import shutil
import subprocess
from abc import ABC, abstractmethod
from pathlib import Path
from typing import Any, NamedTuple

from cluster import LAB, Failure, run
from hosts import ENDPOINT, VERSION, Hosts, kubernetes
from measuring import BINARY

TOKEN = "the-token-of-a-benchmark"
SYSCTLS = ("net.ipv4.ip_forward", "net.ipv6.conf.all.forwarding")
# The number of agents that system-upgrade-controller upgrades at once.
AGENT_CONCURRENCY = 3


class Run(NamedTuple):
    """The wall time and the controller's CPU time of a command, in seconds, and its output."""

    wall: float
    cpu: float
    output: str


class Tool(ABC):
    """A tool's working directory, which is also its home directory."""

    name: str
    apply: list[str]
    dry_run: list[str]
    restart: list[str]
    # The setting that the jobs change.
    max_pods = 100

    def __init__(self, hosts: Hosts, directory: Path, delay: int) -> None:
        self.hosts, self.directory = hosts, directory
        self.ssh_options = {
            "IdentityFile": f"{hosts.directory}/id_ed25519",
            "UserKnownHostsFile": f"{hosts.directory}/known_hosts",
        }
        # k3s-ansible fetches the kubeconfig only if kubectl is installed.
        kubectl = run([LAB / "components", kubernetes(VERSION)]).strip()
        self.environment = {"HOME": str(directory), "PATH": f"{kubectl}:{os.environ['PATH']}"}
        if delay:
            self.delay_connections(delay)

    def delay_connections(self, milliseconds: int) -> None:
        """Send SSH through a relay with this round-trip time, from the next `configure` on."""
        self.environment["ROUND_TRIP_MS"] = str(milliseconds)
        self.ssh_options["ProxyCommand"] = f"{Path(__file__).with_name('slow_link.py')} %h %p"

    @property
    def ssh_arguments(self) -> list[str]:
        """The options of all SSH connections."""
        return [f"-o{name}={value}" for name, value in self.ssh_options.items()]

    @abstractmethod
    def configure(self) -> None:
        """Write the project, with one kubelet argument for all nodes."""

    def write(self, path: str, document: Any) -> None:
        """Write a YAML file, as JSON."""
        (self.directory / path).parent.mkdir(exist_ok=True)
        (self.directory / path).write_text(json.dumps(document, indent=2))

    def inventory(self, variables: dict[str, Any]) -> dict[str, Any]:
        """Return the inventory, with the groups that k3s-ansible expects."""
        children = {
            group: {"hosts": {host: {"ansible_host": address} for host, address in hosts.items()}}
            for group, hosts in (("server", self.hosts.servers), ("agent", self.hosts.agents))
        }
        login = {"ansible_user": "ops", "ansible_ssh_common_args": shlex.join(self.ssh_arguments)}
        return {"k3s_cluster": {"children": children, "vars": login | variables}}

    def run(self, command: list[str]) -> Run:
        """Run a command that must succeed, starting without open connections."""
        log = self.directory / "output.log"
        variables = [f"{name}={value}" for name, value in self.environment.items()]
        stopwatch = ["python3", Path(__file__).with_name("stopwatch.py"), self.directory / "ssh"]
        with log.open("w") as output:
            process = self.hosts.start(
                [*stopwatch, "env", *variables, *command],
                cwd=self.directory,
                stdout=subprocess.PIPE,
                stderr=output,
            )
        times, _ = process.communicate()
        if process.returncode:
            raise Failure(f"{' '.join(command)} failed:\n{log.read_text()[-4000:]}")
        wall, cpu = map(float, times.split())
        return Run(wall, cpu, log.read_text())


class Helix(Tool):
    """helix-infra, with the two tasks that k3s-ansible's prereq role changes on these hosts."""

    name = "helix-infra"
    apply = restart = [str(BINARY), "apply", "--auto-approve"]
    dry_run = [str(BINARY), "plan", "--detailed-exitcode"]
    upgrade = [*apply, "playbooks/upgrade.yaml"]
    # Further top-level keys of cluster.yaml.
    settings: dict[str, Any] = {}
    version = VERSION
    # Further tasks of the first play.
    tasks: list[dict[str, Any]] = []

    def configure(self) -> None:
        self.write("inventory/hosts.yaml", self.inventory({}))
        k3s = {
            "version": self.version,
            "servers": "server",
            "agents": list(self.hosts.agents),
            "endpoint": ENDPOINT,
            "token": {"secret": "k3s-token"},
            "config": {"kubelet-arg": [f"max-pods={self.max_pods}"]},
            "artifacts": {"folder": str(self.hosts.directory / "mirror")},
        }
        cluster = {"cluster": "benchmark", "k3s": k3s, "kubeconfig": "admin.kubeconfig"}
        plans = {"agents": {"concurrency": AGENT_CONCURRENCY}}
        upgrade = {"strategy": "controller", "plans": plans}
        self.write("inventory/cluster.yaml", cluster | {"upgrade": upgrade} | self.settings)
        tasks = self.tasks + [
            {"ansible.posix.sysctl": {"name": name, "value": "1", "reload": True}}
            for name in SYSCTLS
        ]
        play = {"hosts": "k3s_cluster", "become": True, "gather_facts": False}
        self.write(
            "playbooks/site.yaml", [play | {"tasks": tasks}, play | {"roles": ["helix.infra.k3s"]}]
        )
        self.write("playbooks/upgrade.yaml", [play | {"roles": ["helix.infra.system_upgrade"]}])
        token = self.directory / "secrets/k3s-token"
        token.parent.mkdir(exist_ok=True)
        token.touch(0o600)
        token.write_text(TOKEN)


class K3sAnsible(Tool):
    """k3s-ansible with its own ansible.cfg, ten forks and persistent connections."""

    name = "k3s-ansible"

    def __init__(
        self, hosts: Hosts, directory: Path, delay: int, checkout: Path, installer: Path
    ) -> None:
        super().__init__(hosts, directory, delay)
        self.artifacts = directory / "artifacts"
        self.artifacts.mkdir()
        shutil.copy(hosts.k3s, self.artifacts)
        shutil.copy(installer, self.artifacts / "k3s-install.sh")
        (directory / ".kube").mkdir()
        self.environment |= {
            "ANSIBLE_CONFIG": str(checkout / "ansible.cfg"),
            "ANSIBLE_INVENTORY": str(directory / "inventory.yaml"),
            "ANSIBLE_FORKS": "10",
            "ANSIBLE_SSH_ARGS": "-o ControlMaster=auto -o ControlPersist=600s",
            "ANSIBLE_SSH_CONTROL_PATH_DIR": str(directory / "ssh"),
        }
        # upgrade.yml downloads nothing for the installed version, and is faster without this directory.
        airgap = f"--extra-vars=airgap_dir={self.artifacts}"
        self.apply = ["ansible-playbook", airgap, str(checkout / "playbooks/site.yml")]
        self.dry_run = [*self.apply, "--check"]
        # site.yml restarts two of three servers at once.
        self.restart = ["ansible-playbook", str(checkout / "playbooks/upgrade.yml")]
        # Python compiles the collections when it first loads them.
        self.configure()
        self.run([*self.apply, "--syntax-check"])

    def configure(self) -> None:
        variables = {
            "ansible_python_interpreter": "/usr/bin/python3",
            "k3s_version": VERSION,
            "token": TOKEN,
            "api_endpoint": ENDPOINT,
            "user_kubectl": False,
            "manage_firewall": False,
            "server_config_yaml": f"kubelet-arg: [max-pods={self.max_pods}]",
            # upgrade.yml does not write agent_config_yaml.
            "extra_agent_args": f"--kubelet-arg max-pods={self.max_pods}",
        }
        self.write("inventory.yaml", self.inventory(variables))
