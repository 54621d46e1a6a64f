"""Runs both tools alternately, each time on new hosts; see ./run."""

import argparse
import re
import shutil
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from cluster import Failure
from hosts import NODES, Hosts, most_voters_down
from install_floor import install_floor
from measuring import BINARY
from results import Job, Measurement, Results
from tools import Helix, K3sAnsible, Tool

BUILD = Path(__file__).resolve().parents[2] / ".build"
LAB_DIRECTORY = BUILD / "bench-lab"
# The run records of helix-infra's last round, for `helix-infra report`.
RECORDS = BINARY.parent / "bench-runs"
JOBS = {job.name.lower().replace("_", "-"): job for job in Job}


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


def common_jobs(tool: Tool, jobs: set[Job]) -> Iterator[Measurement]:
    """Install the cluster, and measure the selected jobs that restart nothing on purpose."""
    yield measure(tool, Job.INSTALL, tool.apply, 100)
    if Job.NO_CHANGES in jobs:
        # A run of a few seconds varies much more than one of minutes.
        for _ in range(5 if isinstance(tool, Helix) else 1):
            yield measure(tool, Job.NO_CHANGES, tool.apply, 100)
    if Job.DRY_RUN in jobs:
        yield measure(tool, Job.DRY_RUN, tool.dry_run, 100)


def helix_round(helix: Helix, jobs: set[Job], results: Results) -> None:
    """Measure helix-infra, and the floor of a restart."""
    helix.rollout = {"watch": "0s"}
    results.measurements += common_jobs(helix, jobs)
    if Job.SETTING in jobs:
        for max_pods in (101, 102):
            results.measurements.append(measure(helix, Job.SETTING, helix.restart, max_pods))
        results.floors[Job.SETTING].append(helix.hosts.restart_floor())
    helix.rollout = {}
    if Job.WATCHES in jobs:
        results.measurements.append(measure(helix, Job.WATCHES, helix.restart, 103))
    if Job.PODS in jobs:
        helix.hosts.start_pods()
        results.measurements.append(measure(helix, Job.PODS, helix.restart, 104))
    shutil.rmtree(RECORDS, ignore_errors=True)
    shutil.copytree(helix.directory / ".helix-infra/runs", RECORDS)


def ansible_round(ansible: K3sAnsible, jobs: set[Job], results: Results) -> None:
    """Measure k3s-ansible, which has only one way to change a setting."""
    results.measurements += common_jobs(ansible, jobs)
    if jobs & {Job.SETTING, Job.WATCHES, Job.PODS}:
        results.measurements.append(measure(ansible, Job.SETTING, ansible.restart, 101))


def main() -> None:
    """Print the tables."""
    parser = argparse.ArgumentParser()
    parser.add_argument("checkout", type=Path)
    parser.add_argument("installer", type=Path)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--only", choices=[Helix.name, K3sAnsible.name])
    parser.add_argument("--job", action="append", choices=JOBS)
    options = parser.parse_args()
    if options.only != K3sAnsible.name and not BINARY.is_file():
        raise Failure(f"{BINARY} does not exist; copy the binary there, or unset HELIX_BUILD")
    jobs = {JOBS[name] for name in options.job or JOBS}
    results = Results()
    for name in (
        [options.only] if options.only else [Helix.name, K3sAnsible.name]
    ) * options.rounds:
        if name == Helix.name and Job.INSTALL in jobs:
            with Hosts(LAB_DIRECTORY) as hosts:
                floor = install_floor(hosts, 100)
            print(f"floor: install: {floor:.1f} s", file=sys.stderr)
            results.floors[Job.INSTALL].append(floor)
        with Hosts(LAB_DIRECTORY) as hosts, tempfile.TemporaryDirectory() as home:
            if name == Helix.name:
                helix_round(Helix(hosts, Path(home)), jobs, results)
            else:
                ansible = K3sAnsible(hosts, Path(home), options.checkout, options.installer)
                ansible_round(ansible, jobs, results)
    print(results.tables())


if __name__ == "__main__":
    try:
        main()
    except Failure as failure:
        sys.exit(f"error: {failure}")
