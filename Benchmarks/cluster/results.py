"""The measurements of all rounds, as Markdown tables."""

import os
import platform
from collections import defaultdict
from enum import Enum
from statistics import median
from typing import NamedTuple

from cluster import run as output_of
from hosts import K3S_MIB, VERSION
from measuring import BINARY
from tools import Helix, K3sAnsible


class Job(Enum):
    """What a tool is asked to do."""

    INSTALL = "install"
    NO_CHANGES = "no changes"
    DRY_RUN = "dry run"
    SETTING = "one setting, no canary watch"
    NO_PODS = "one setting, no canary watch, no pods"
    WATCHES = "one setting, default watches"
    PODS = "one setting, default watches, a pod on each node"
    UPGRADE = "upgrade through Plans, default watches"
    ROUND_TRIPS = "round trips"


class Measurement(NamedTuple):
    """One run; times are in seconds, and an installation has no restarts or voters."""

    tool: str
    job: Job
    wall: float
    cpu: float
    restarts: int | None
    voters_down: int | None
    estimate: float | None


def row(*cells: object) -> str:
    """Return a row of a table."""
    return "| " + " | ".join("" if cell is None else str(cell) for cell in cells) + " |"


class Results:
    """The measurements, and the floors: the times that k3s needs without any tool."""

    def __init__(self) -> None:
        self.measurements: list[Measurement] = []
        self.floors: dict[Job, list[float]] = defaultdict(list)
        self.round_trips: dict[str, list[float]] = defaultdict(list)

    def runs(self, tool: str, job: Job) -> list[Measurement]:
        """Return the runs of a job by a tool."""
        return [run for run in self.measurements if (run.tool, run.job) == (tool, job)]

    def wall(self, tool: str, job: Job) -> float:
        """Return the median wall time."""
        return median(run.wall for run in self.runs(tool, job))

    def job_rows(self, job: Job) -> list[str]:
        """Return a row for each tool, with every wall time, the median CPU time, and the worst counts."""
        # k3s-ansible neither watches a canary nor checks pods, so one run is its entry in all three.
        theirs = Job.SETTING if job in (Job.WATCHES, Job.PODS) else job
        return [
            row(
                job.value,
                tool,
                ", ".join(f"{run.wall:.2f}" for run in runs) + " s",
                f"{median(run.cpu for run in runs):.2f} s",
                None if job is Job.INSTALL else max(run.restarts or 0 for run in runs),
                None if job is Job.INSTALL else max(run.voters_down or 0 for run in runs),
            )
            for tool in (Helix.name, K3sAnsible.name)
            if (runs := self.runs(tool, job if tool == Helix.name else theirs))
        ]

    def ratio_rows(self) -> list[str]:
        """Return the ratios of the median wall times."""
        ratios = []
        for job, floors in sorted(self.floors.items(), key=lambda item: item[0].value):
            name = f"{job.value}: time / floor of {', '.join(f'{one:.1f}' for one in floors)} s"
            ratios.append((name, self.wall(Helix.name, job) / median(floors)))
        tools = (Helix.name, K3sAnsible.name)
        if all(self.runs(tool, Job.NO_CHANGES) for tool in tools):
            ours, theirs = (self.wall(tool, Job.NO_CHANGES) for tool in tools)
            ratios.append(("no changes: k3s-ansible / helix-infra", theirs / ours))
        if all(self.runs(tool, Job.NO_PODS) for tool in tools):
            ours, theirs = (self.wall(tool, Job.NO_PODS) for tool in tools)
            ratios.append(("no pods: helix-infra / k3s-ansible", ours / theirs))
        # The first restart of a cluster has no earlier one to learn from.
        for run in self.runs(Helix.name, Job.SETTING)[1::2]:
            name = f"second restart: estimate of {run.estimate} s / time"
            ratios.append((name, (run.estimate or 0) / run.wall))
        for command, counts in self.round_trips.items():
            name = f"round trips of {command}: {', '.join(f'{one:.1f}' for one in counts)}"
            ratios.append((name, median(counts)))
        return [row(name, f"{ratio:.2f}") for name, ratio in ratios]

    def tables(self, setup: str) -> str:
        """Return the machine, the table of jobs and the table of ratios."""
        return "\n".join(
            [
                f"{platform.machine()}, {os.cpu_count()} cores, shared by the controller and the hosts.",
                f"k3s is the lab's supervisor around real Kubernetes, as {VERSION} in {K3S_MIB} MiB.",
                f"helix-infra is {BINARY}.",
                setup,
                output_of(["ansible-playbook", "--version"]).split("\n")[0],
                "",
                row("job", "tool", "wall time", "controller CPU", "restarts", "most voters down"),
                row(*["---"] * 6),
                *(line for job in Job for line in self.job_rows(job)),
                "",
                row("ratio", "measured"),
                row(*["---"] * 2),
                *self.ratio_rows(),
            ]
        )
