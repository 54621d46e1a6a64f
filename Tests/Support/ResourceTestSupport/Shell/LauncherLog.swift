/// Shell code for a `k3s` stub that logs what k3s logs with `debug` (k3s v1.29.15, cmd/k3s/main.go, `stageAndRun`).
let launcherLog: String = #"""
  printf 'time="2026-01-01T00:00:00Z" level=debug msg="%s"\n' 'Asset dir /data/0a1b' "Running /data/0a1b/bin/$1 [$*]" >&2
  """#
