"""The lab and the working directory of one round."""

import json
import os
import shutil
import subprocess
import time
from pathlib import Path

LAB = Path(__file__).resolve().parent.parent
ADDRESSES = {**{f"master-{n}": f"10.77.0.1{n}" for n in range(1, 5)}, "worker-1": "10.77.0.21"}
# The first 1.32 that can rotate its CA. The next minor version has the same etcd, so it needs no intermediate upgrade.
VERSION, NEXT_VERSION = "v1.32.3+k3s1", "v1.33.4+k3s1"
DATA = "/var/lib/rancher/k3s"
KUBECONFIG = Path(".helix-infra/kubeconfig")
ROWS = "acknowledged-rows"  # written by the fixture


class Failure(Exception):
    """A round could not be completed."""


def wait_until(what, condition, seconds=600):
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            raise Failure(f"timed out waiting until {what}")
        time.sleep(2)


def run(command, **options):
    """Run a command that must succeed, and return its output."""
    done = subprocess.run(command, capture_output=True, text=True, stdin=subprocess.DEVNULL, **options)
    if done.returncode:
        raise Failure(f"{' '.join(map(str, command))} exited with {done.returncode}: {done.stdout}{done.stderr}")
    return done.stdout


class Lab:
    """Four servers and one agent, all switched off at first."""

    def __init__(self, directory):
        self.directory = directory
        self.options = ["--name", f"campaign-{os.getpid()}", "--dir", str(directory)]

    def __enter__(self):
        self("up", "--servers", "4", "--agents", "1", "--bare", "--off")
        run([LAB / "mirror", self.directory, VERSION, NEXT_VERSION])
        return self

    def __exit__(self, *_):
        shutil.rmtree(self.directory / "cache", ignore_errors=True)
        self("down")

    def __call__(self, *arguments):
        return run([LAB / "lab", *arguments, *self.options])

    def inside(self, node, script, *arguments):
        """Run a script as root in a node, and return its output."""
        return run([LAB / "lab", "exec", node, *self.options, "--", "sh", "-c", script, "sh", *arguments])

    def succeeds(self, node, script):
        try:
            self.inside(node, script)
        except Failure:
            return False
        return True

    def start(self, command, **options):
        """Start a program where the nodes can be reached."""
        # The stand-in has the name of a release, so it must stay out of the user's cache.
        environment = {**os.environ, "XDG_CACHE_HOME": str(self.directory / "cache"), "NO_COLOR": "1",
                       "XDG_CONFIG_HOME": str(self.directory / "config")}
        return subprocess.Popen(
            [LAB / "lab", "run", *self.options, "--", *command], env=environment, stdin=subprocess.DEVNULL, **options)


class Cluster:
    """A copy of the example inventory with three servers and one agent."""

    def __init__(self, lab, binary, directory):
        self.lab, self.binary, self.directory = lab, binary, directory
        self.log = directory / "helix-infra.log"
        run([LAB / "example", "--set-up", binary, directory, lab.directory],
            env={**os.environ, "LAB_K3S_VERSION": VERSION})
        self.set_token("the-first-token-of-the-campaign")
        self.set_token("the-token-of-the-agents", "agent-token")
        self.edit("strategy: controller", "strategy: ssh")
        self.edit("\nk3s:\n", "\nrollout: { watch: 5s }\nk3s:\n")
        # The database's budget allows no eviction, so its node would be deferred for ever.
        self.edit("drain: { timeout: 300s }", "drain: { timeout: 300s, pod-selector: app!=db }")
        self.edit("\nk3s:\n", "\nos-update: { drain: { pod-selector: app!=db } }\nk3s:\n")
        self.set_servers(["master-1", "master-2", "master-3"])

    @property
    def nodes(self):
        return [*self.servers, "worker-1"]

    def set_servers(self, servers):
        self.servers = servers
        groups = {"master": servers, "worker": ["worker-1"]}
        children = {
            group: {"hosts": {host: {"ansible_host": ADDRESSES[host]} for host in hosts}}
            for group, hosts in groups.items()}
        inventory = {"k3s_cluster": {"vars": {"packages": ["sudo"]}, "children": children}}
        (self.directory / "inventory/hosts.yaml").write_text(json.dumps(inventory, indent=2))

    def set_token(self, token, name="k3s-token"):
        subprocess.run(
            [self.binary, "secrets", "set", "secrets/cluster.sops.yaml", f'["{name}"]'], input=token, text=True,
            cwd=self.directory, env={"XDG_CONFIG_HOME": str(self.lab.directory / "config")}, check=True, capture_output=True)

    def edit(self, old, new):
        """Replace a text in cluster.yaml."""
        file = self.directory / "inventory/cluster.yaml"
        if old not in file.read_text():
            raise Failure(f'cluster.yaml has no "{old}"')
        file.write_text(file.read_text().replace(old, new))

    def note(self, text):
        with self.log.open("a") as log:
            print(f"== {time.strftime('%T')} {text}", file=log)

    def start(self, *arguments):
        self.note(f"helix-infra {' '.join(arguments)}")
        with self.log.open("a") as log:
            return self.lab.start([self.binary, *arguments], cwd=self.directory, stdout=log, stderr=log)

    def finish(self, process):
        try:
            status = process.wait(3600)
        except subprocess.TimeoutExpired:
            process.kill()
            raise Failure("helix-infra did not exit within an hour") from None
        self.note(f"exit {status}")
        return status

    def helix(self, *arguments):
        """Run a command to its end, and return its exit code."""
        return self.finish(self.start(*arguments))

    def fixture(self, *arguments: str | Path) -> None:
        """Run a command of the fixture, which must succeed."""
        self.note(f"fixture {arguments[0]}")
        with self.log.open("a") as log:
            process = self.lab.start([LAB / "fixture", "--node", self.servers[0], *arguments],
                                     cwd=self.directory, stdout=log, stderr=subprocess.PIPE, text=True)
        errors = process.communicate()[1]
        if process.returncode:
            raise Failure(f"fixture {arguments[0]}: {errors.strip()}")

    def rows(self) -> int:
        """Return the number of rows that the fixture's app has acknowledged."""
        return len((self.directory / ROWS).read_text().split())

    def events(self):
        """Return the events of all runs so far."""
        texts = [file.read_text() for file in sorted(self.directory.glob(".helix-infra/runs/*.jsonl"))]
        return [json.loads(line) for text in texts for line in text.split("\n")[:-1]]

    def get(self, resource):
        """Return Kubernetes objects by name."""
        answer = self.lab.inside(self.servers[0], f"k3s kubectl get {resource} -o json --request-timeout 60s")
        return {item["metadata"]["name"]: item for item in json.loads(answer)["items"]}

    def on_each(self, nodes, script):
        return {node: self.lab.inside(node, script).strip() for node in nodes}

    def form(self, disks):
        """Install the cluster with a web app and the fixture, and save the disks for the rounds."""
        for node in self.nodes:
            self.lab("wipe", node)
        if self.helix("apply", "--auto-approve"):
            raise Failure(f"the cluster could not be installed; see {self.log}")
        self.lab.inside(
            "master-1",
            'printf %s "$1" | k3s kubectl apply -f - && k3s kubectl rollout status deployment/web --timeout=10m',
            (LAB / "web-app.yaml").read_text())
        self.fixture("install")
        self.lab("save", disks)
        shutil.copy(self.directory / ROWS, disks)
        shutil.copy(self.directory / KUBECONFIG, disks)

    def boot(self, disks):
        """Boot the saved cluster, and wait until the applications run."""
        self.lab("load", disks)
        self.on_each(self.nodes, "systemctl is-system-running --wait || :")
        (self.directory / KUBECONFIG).parent.mkdir()
        shutil.copy(disks / KUBECONFIG.name, self.directory / KUBECONFIG)
        shutil.copy(disks / ROWS, self.directory)
        self.fixture("wait")
        wait_until("the cluster is healthy", lambda: self.helix("status") == 0)
