"""Runs both tools alternately, each time on new hosts; see ../cluster."""

import argparse
import re
import shutil
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from cluster import Failure
from hosts import NODES, Hosts, most_voters_down
from results import Job, Measurement, Results
from tools import Helix, K3sAnsible, Tool

BUILD = Path(__file__).resolve().parents[2] / ".build"
# The run records of helix-infra's last round, for `helix-infra report`.
RECORDS = BUILD / "bench-runs"


def estimate(output: str) -> float | None:
    """Return the seconds that a plan has estimated from earlier runs."""
    found = re.search(r"^Estimate: .*about (\d+) (s|min) \(from earlier", output, re.MULTILINE)
    return int(found[1]) * (60 if found[2] == "min" else 1) if found else None


def measure(tool: Tool, job: Job, command: list[str], max_pods: int) -> Measurement:
    """Run a job, and check that all nodes are then ready with the setting."""
    hosts = tool.hosts
    tool.configure(max_pods)
    if job is Job.INSTALL:
        run, restarts, down = tool.run(command), None, None
    else:
        before = hosts.invocations()
        with hosts.monitor_etcd(tool.directory) as probes:
            run = tool.run(command)
        after = hosts.invocations()
        restarts = sum(before[node] != after[node] for node in NODES)
        down = most_voters_down(probes)
    hosts.await_nodes(max_pods)
    print(f"{tool.name}: {job.value}: {run.wall:.1f} s", file=sys.stderr)
    return Measurement(tool.name, job, run.wall, run.cpu, restarts, down, estimate(run.output))


def jobs(tool: Tool) -> Iterator[Measurement]:
    """Measure the jobs that both tools have."""
    yield measure(tool, Job.INSTALL, tool.apply, 100)
    yield measure(tool, Job.NO_CHANGES, tool.apply, 100)
    yield measure(tool, Job.DRY_RUN, tool.dry_run, 100)
    yield measure(tool, Job.SETTING, tool.restart, 101)


def helix_round(helix: Helix, results: Results) -> None:
    """Also measure the canary watches, pods and the floors."""
    helix.rollout = {"watch": "0s"}
    results.measurements += jobs(helix)
    results.measurements.append(measure(helix, Job.SETTING, helix.restart, 102))
    results.floors[Job.SETTING].append(helix.hosts.restart_floor())
    helix.rollout = {}
    results.measurements.append(measure(helix, Job.WATCHES, helix.restart, 103))
    helix.hosts.start_pods()
    results.measurements.append(measure(helix, Job.PODS, helix.restart, 104))
    shutil.rmtree(RECORDS, ignore_errors=True)
    shutil.copytree(helix.directory / ".helix-infra/runs", RECORDS)
    results.floors[Job.INSTALL].append(helix.hosts.install_floor())


def main() -> None:
    """Print the tables."""
    parser = argparse.ArgumentParser()
    parser.add_argument("checkout", type=Path)
    parser.add_argument("installer", type=Path)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--only", choices=[Helix.name, K3sAnsible.name])
    options = parser.parse_args()
    results = Results()
    for name in (
        [options.only] if options.only else [Helix.name, K3sAnsible.name]
    ) * options.rounds:
        with Hosts(BUILD / "bench-lab") as hosts, tempfile.TemporaryDirectory() as home:
            if name == Helix.name:
                helix_round(Helix(hosts, Path(home)), results)
            else:
                results.measurements += jobs(
                    K3sAnsible(hosts, Path(home), options.checkout, options.installer)
                )
    print(results.tables())


if __name__ == "__main__":
    try:
        main()
    except Failure as failure:
        sys.exit(f"error: {failure}")
