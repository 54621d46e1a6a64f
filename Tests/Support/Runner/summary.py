#!/usr/bin/env python3
"""Summarizes a test run. usage: summary.py FOLDER

FOLDER/parts has a line for each part: seconds, exit status and name, with tabs between them. FOLDER/NAME.log is
what the part wrote. FOLDER/NAME/ has the output of each process of Swift Testing, X.log, and its events, X.jsonl.
The duration of every test, and every skipped test, are written to FOLDER/tests.txt.
"""

import json
import pathlib
import re
import sys
from collections import Counter
from dataclasses import dataclass, field

SLOWEST = 20


@dataclass
class Tests:
    """What Swift Testing reported of one part."""

    passed: int = 0
    failures: list[str] = field(default_factory=list)
    # The name of each skipped test, and the reason.
    skipped: list[tuple[str, str]] = field(default_factory=list)
    # How long each test took with all its cases, and what it is called.
    seconds: list[tuple[float, str]] = field(default_factory=list)


def read(log: pathlib.Path, tests: Tests) -> None:
    """Adds the events of one process, which ran its tests one after the other."""
    names, begun, issues, whole = {}, {}, {}, False
    events = log.with_suffix(".jsonl")
    # splitlines() would also split at U+2028, which a JSON string may contain.
    for line in events.read_text().split("\n") if events.exists() else []:
        if not line:
            continue
        record = json.loads(line)
        payload = record["payload"]
        if record["kind"] == "test":
            if payload["kind"] == "function":
                names[payload["id"]] = payload.get("displayName", payload["name"])
            continue
        test, kind = payload.get("testID"), payload["kind"]
        if kind == "runEnded":
            whole = True
        elif kind == "issueRecorded":
            issues.setdefault(test, []).extend(message["text"] for message in payload["messages"])
        elif test not in names:
            continue
        elif kind == "testStarted":
            begun[test] = payload["instant"]["absolute"]
        elif kind == "testSkipped":
            reason = payload["messages"][0]["text"].partition(" skipped: ")[2].strip('"')
            tests.skipped.append((names[test], reason or "no reason given"))
        elif kind == "testEnded":
            suite = test.rsplit("/", 2)[0].replace("/", ".").rsplit(".", 1)[-1]
            took = payload["instant"]["absolute"] - begun[test]
            tests.seconds.append((took, f"{suite}: {names[test]}"))
            tests.passed += test not in issues
    for test, texts in issues.items():
        tests.failures.append(
            f"{names.get(test, test)} ({test})\n  " + "\n".join(texts).replace("\n", "\n  ")
        )
    if not whole:
        tests.failures.append(f"the tests of {log} broke off; they ended with:\n" + last_lines(log))


def last_lines(log: pathlib.Path) -> str:
    """The end of a part's output."""
    lines = log.read_text(errors="replace").splitlines()[-20:] if log.exists() else []
    return "\n".join("  " + line for line in lines)


@dataclass
class Part:
    """One line of FOLDER/parts, with the results of its tests."""

    name: str
    seconds: int
    has_events: bool
    tests: Tests


def read_part(folder: pathlib.Path, line: str) -> Part:
    """Reads a part's results. A part that failed without a failed test has one failure."""
    seconds, status, name = line.split("\t")
    tests = Tests()
    for log in sorted((folder / name).glob("*.log")):
        read(log, tests)
    output = folder / f"{name}.log"
    # The stand-in's tests print their durations.
    durations = re.findall(r"(?m)^took ([\d.]+) s: (.+)$", output.read_text(errors="replace"))
    tests.seconds += [(float(took), test) for took, test in durations]
    if status != "0" and not tests.failures:
        tests.failures.append(f"exit status {status}\n{last_lines(output)}")
    return Part(name, int(seconds), (folder / name).is_dir(), tests)


def table(parts: list[Part]) -> list[str]:
    """Returns a row for each part, and the totals. Parts overlap, so their times have no total."""
    counts = [(p.tests.passed, len(p.tests.failures), len(p.tests.skipped)) for p in parts]
    rows = [("part", "time", "passed", "failed", "skipped")]
    for part, (passed, failed, skipped) in zip(parts, counts):
        cells = (passed, failed, skipped) if part.has_events else ("", failed or "", "")
        rows.append((part.name, f"{part.seconds // 60}:{part.seconds % 60:02}", *cells))
    rows.append(("total", "", *map(sum, zip(*counts))))
    width = max(len(row[0]) for row in rows)
    return [f"{row[0]:<{width}}" + "".join(f"{cell:>9}" for cell in row[1:]) for row in rows]


def print_section(title: str, lines: list[str]) -> None:
    """Prints the lines below a title, unless there are none."""
    if lines:
        print(f"{title}:", *lines, "", sep="\n")


def main() -> int:
    """Prints the slowest tests, the number of skipped tests by reason, the failures and the totals."""
    folder = pathlib.Path(sys.argv[1])
    parts = [read_part(folder, line) for line in (folder / "parts").read_text().splitlines()]
    seconds = sorted((test for part in parts for test in part.tests.seconds), reverse=True)
    durations = [f"{took:7.1f} s  {name}" for took, name in seconds]
    skipped = [test for part in parts for test in part.tests.skipped]
    reasons = Counter(reason for _, reason in skipped).most_common()
    failures = [f"\n{part.name}: {failure}" for part in parts for failure in part.tests.failures]

    details = folder / "tests.txt"
    lines = durations + [f"  skipped  {name} ({reason})" for name, reason in skipped]
    details.write_text("".join(f"{line}\n" for line in lines))

    print_section("Slowest tests", durations[:SLOWEST])
    print_section("Skipped tests", [f"{count:9}  {reason}" for reason, count in reasons])
    print_section("Failures", failures)
    print(*table(parts), sep="\n")
    print(f"\nAll durations and skipped tests: {details}")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
