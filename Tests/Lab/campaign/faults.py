"""The fault of a round, and the moment at which it strikes."""

import time

from cluster import Failure

# The lab commands that cause and end each fault of a node.
NODE_FAULTS = {"power cut": ("kill", "start"), "network cut": ("cut", "mend"), "frozen sshd": ("freeze-sshd", "thaw")}
FAULTS = ["helix-infra killed", *NODE_FAULTS]


class Fault:
    def __init__(self, name, random):
        self.name = name
        # A position among the steps, not a time, so that a seed means the same on a slower machine.
        self.position = random.random()
        self.delay = random.uniform(0, 12)
        self.duration = random.uniform(5, 45)
        # Half of the faults hit the host of the running step.
        self.hits_active_host = random.random() < 0.5
        self.choice = random.random()
        self.step = self.node = self.time = None

    def wait(self, cluster, process):
        """Wait for the moment of the fault, and return the last step that has started by then."""
        due = None
        while process.poll() is None:
            events = cluster.events()
            total = next((event["steps"] for event in events if event["event"] == "run-started"), None)
            started = [event for event in events if event["event"] == "step-started"]
            if started and due is None and len(started) > self.position * total:
                due = time.monotonic() + self.delay
            # The fault must not miss the run.
            if due and (time.monotonic() >= due or len(started) >= total):
                return started[-1]
            time.sleep(0.1)
        raise Failure(f"helix-infra exited with {process.returncode} before the fault")

    def strike(self, cluster, process):
        """Cause the fault during a run, and return when it is over."""
        step = self.wait(cluster, process)
        self.step, self.time = step["step"], time.time()
        if self.name not in NODE_FAULTS:
            process.kill()
            cluster.note(f"{self} during {self.step}")
            return
        nodes = sorted(cluster.nodes)
        is_hit = self.hits_active_host and step["host"] in nodes
        self.node = step["host"] if is_hit else nodes[int(self.choice * len(nodes))]
        cause, end = NODE_FAULTS[self.name]
        if cause == "freeze-sshd":
            # A node that is rebooting has no sshd yet.
            cluster.lab("start", self.node)
        cluster.lab(cause, self.node)
        cluster.note(f"{self} during {self.step}, for {self.duration:.0f} s")
        time.sleep(self.duration)
        if cause == "freeze-sshd":
            cluster.lab.succeeds(self.node, "pkill -CONT -x sshd")
        else:
            cluster.lab(end, self.node)
        cluster.note("the fault is over")

    def __str__(self):
        return f"{self.name} on {self.node}" if self.node else self.name
