"""Runs both tools alternately, each time on new hosts; see ./run."""

import argparse
import re
import shutil
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

from cluster import LAB, Failure
from cluster import run as output_of
from hosts import UPGRADES, Hosts, most_voters_down
from install_floor import install_floor
from measuring import BINARY
from results import Job, Measurement, Results
from round_trips import round_trips
from tools import Helix, K3sAnsible, Tool
from upgrade_floor import upgrade_floor

BUILD = Path(__file__).resolve().parents[2] / ".build"
LAB_DIRECTORY = BUILD / "bench-lab"
# The run records of helix-infra's last round, for `helix-infra report`.
RECORDS = BINARY.parent / "bench-runs"
JOBS = {job.name.lower().replace("_", "-"): job for job in Job}


def estimate(output: str) -> float | None:
    """Return the seconds that a plan has estimated from earlier runs."""
    found = re.search(r"^Estimate: .*about (\d+) (s|min) \(from earlier", output, re.MULTILINE)
    return int(found[1]) * (60 if found[2] == "min" else 1) if found else None


def measure(tool: Tool, job: Job, command: list[str]) -> Measurement:
    """Run a job, and check that all nodes are then ready with the setting."""
    hosts = tool.hosts
    if job in (Job.SETTING, Job.NO_PODS, Job.WATCHES, Job.PODS):
        tool.max_pods += 1
    tool.configure()
    if job is Job.INSTALL:
        run, restarts, down = tool.run(command), None, None
    else:
        before = hosts.invocations()
        with hosts.monitor_etcd(tool.directory) as probes:
            run = tool.run(command)
        after = hosts.invocations()
        restarts = sum(before[node] != after[node] for node in hosts.nodes)
        down = most_voters_down(probes)
    hosts.await_nodes(tool.max_pods)
    print(f"{tool.name}: {job.value}: {run.wall:.1f} s", file=sys.stderr)
    return Measurement(tool.name, job, run.wall, run.cpu, restarts, down, estimate(run.output))


def common_jobs(tool: Tool, jobs: set[Job]) -> Iterator[Measurement]:
    """Install the cluster, and measure the selected jobs that restart nothing on purpose."""
    yield measure(tool, Job.INSTALL, tool.apply)
    if Job.NO_CHANGES in jobs:
        # A run of a few seconds varies much more than one of minutes.
        for _ in range(5 if isinstance(tool, Helix) else 1):
            yield measure(tool, Job.NO_CHANGES, tool.apply)
    if Job.DRY_RUN in jobs:
        yield measure(tool, Job.DRY_RUN, tool.dry_run)


def helix_round(helix: Helix, jobs: set[Job], results: Results) -> None:
    """Measure helix-infra, and the floor of a restart."""
    helix.settings = {"rollout": {"watch": "0s"}}
    results.measurements += common_jobs(helix, jobs)
    if Job.ROUND_TRIPS in jobs:
        for command, count in round_trips(helix):
            results.round_trips[command].append(count)
    if Job.SETTING in jobs:
        for _ in range(2):
            results.measurements.append(measure(helix, Job.SETTING, helix.restart))
        results.floors[Job.SETTING].append(helix.hosts.restart_floor())
    if Job.NO_PODS in jobs:
        with helix.hosts.without_pods():
            results.measurements.append(measure(helix, Job.NO_PODS, helix.restart))
    helix.settings = {}
    if Job.WATCHES in jobs:
        results.measurements.append(measure(helix, Job.WATCHES, helix.restart))
    if Job.PODS in jobs:
        helix.hosts.start_pods()
        results.measurements.append(measure(helix, Job.PODS, helix.restart))
    if Job.UPGRADE in jobs:
        output_of([LAB / "mirror", helix.hosts.directory, *UPGRADES])
        helix.version = UPGRADES[0]
        results.measurements.append(measure(helix, Job.UPGRADE, helix.upgrade))
        results.floors[Job.UPGRADE].append(upgrade_floor(helix.hosts, UPGRADES[1]))
    shutil.rmtree(RECORDS, ignore_errors=True)
    shutil.copytree(helix.directory / ".helix-infra/runs", RECORDS)


def ansible_round(ansible: K3sAnsible, jobs: set[Job], results: Results) -> None:
    """Measure k3s-ansible, which has only one way to change a setting."""
    results.measurements += common_jobs(ansible, jobs)
    if jobs & {Job.SETTING, Job.WATCHES, Job.PODS}:
        results.measurements.append(measure(ansible, Job.SETTING, ansible.restart))
    if Job.NO_PODS in jobs:
        with ansible.hosts.without_pods():
            results.measurements.append(measure(ansible, Job.NO_PODS, ansible.restart))


def main() -> None:
    """Print the tables."""
    parser = argparse.ArgumentParser()
    parser.add_argument("checkout", type=Path)
    parser.add_argument("installer", type=Path)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--only", choices=[Helix.name, K3sAnsible.name])
    parser.add_argument("--servers", type=int, default=3, choices=[1, 3])
    parser.add_argument("--agents", type=int, default=4, choices=range(1, 5))
    parser.add_argument("--delay", type=int, default=0, metavar="MS")
    parser.add_argument("--job", action="append", choices=JOBS)
    options = parser.parse_args()
    if options.only != K3sAnsible.name and not BINARY.is_file():
        raise Failure(f"{BINARY} does not exist; copy the binary there, or unset HELIX_BUILD")
    jobs = {JOBS[name] for name in options.job or JOBS}
    size = (options.servers, options.agents)
    results = Results()
    for name in (
        [options.only] if options.only else [Helix.name, K3sAnsible.name]
    ) * options.rounds:
        if name == Helix.name and Job.INSTALL in jobs:
            with Hosts(LAB_DIRECTORY, *size) as hosts:
                floor = install_floor(hosts, Tool.max_pods)
            print(f"floor: install: {floor:.1f} s", file=sys.stderr)
            results.floors[Job.INSTALL].append(floor)
        with Hosts(LAB_DIRECTORY, *size) as hosts, tempfile.TemporaryDirectory() as home:
            if name == Helix.name:
                helix_round(Helix(hosts, Path(home), options.delay), jobs, results)
            else:
                ansible = K3sAnsible(
                    hosts, Path(home), options.delay, options.checkout, options.installer
                )
                ansible_round(ansible, jobs, results)
    setup = f"Servers: {size[0]}. Agents: {size[1]}. Added round-trip time: {options.delay} ms."
    print(results.tables(setup))


if __name__ == "__main__":
    try:
        main()
    except Failure as failure:
        sys.exit(f"error: {failure}")
