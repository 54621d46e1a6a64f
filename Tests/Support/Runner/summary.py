#!/usr/bin/env python3
"""Tells how the parts of a test run went: usage: summary FOLDER

FOLDER/parts has a line for each part: seconds, exit status and name, with tabs between them. FOLDER/NAME.log is
what the part wrote. FOLDER/NAME/ has the output of each process of Swift Testing, X.log, and its events, X.jsonl.
"""

import json
import pathlib
import re
import sys
from dataclasses import dataclass, field


@dataclass
class Tests:
    """What Swift Testing reported of one part."""

    passed: int = 0
    failures: list[str] = field(default_factory=list)
    skipped: list[str] = field(default_factory=list)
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
            tests.skipped.append(f"{names[test]} ({reason})" if reason else names[test])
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


def main() -> int:
    """Prints how long each test took, then those that were skipped, failures, and the table of parts."""
    folder = pathlib.Path(sys.argv[1])
    rows, durations, skipped, failures = [], [], [], []
    for line in (folder / "parts").read_text().splitlines():
        seconds, status, name = line.split("\t")
        tests = Tests() if (folder / name).is_dir() else None
        if tests:
            for log in sorted((folder / name).glob("*.log")):
                read(log, tests)
            failures += [f"{name}: {failure}" for failure in tests.failures]
            durations += tests.seconds
            skipped += tests.skipped
        # Of the stand-in's tests.
        output = (folder / f"{name}.log").read_text(errors="replace")
        durations += [
            (float(took), test) for took, test in re.findall(r"(?m)^took ([\d.]+) s: (.+)$", output)
        ]
        if status != "0" and not (tests and tests.failures):
            failures.append(f"{name}: exit status {status}\n{last_lines(folder / f'{name}.log')}")
        counts = (
            (tests.passed, len(tests.failures), len(tests.skipped))
            if tests
            else ("", "" if status == "0" else 1, "")
        )
        rows.append((name, f"{int(seconds) // 60}:{int(seconds) % 60:02}", *counts))
    for seconds, name in sorted(durations):
        print(f"{seconds:7.1f} s  {name}")
    for name in skipped:
        print(f"  skipped  {name}")
    for failure in failures:
        print(f"\n{failure}")
    print()
    width = max(len(row[0]) for row in rows)
    for row in [("part", "time", "passed", "failed", "skipped"), *rows]:
        print(f"{row[0]:<{width}}" + "".join(f"{cell:>9}" for cell in row[1:]))
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
