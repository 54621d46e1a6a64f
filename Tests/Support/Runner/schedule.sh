# The schedule of scripts/test: which parts run, in which order, and in how many processes.
# A stage sets `result` to 1 if one of its parts fails, and the run continues.
# shellcheck shell=bash
# shellcheck disable=SC2154  # scripts/test, scripts/common and parts.sh set the other variables

# The output of each part, and the table of parts; see summary.py.
results=$PWD/.build/test-results
# The last commits of the released versions.
commit_0_1=5d12ef04ee015875b8c147380f6ac864eb55655e
commit_0_2=ab208e9dcb93c3b508260dc94d444d377fdf0992
commit_0_3=a90082fd0086ca11eea09c4e6df116f2e43c06aa
# The lab tests that run at once. On two cores, the idle load of a third cluster slows all of them until k3s times out.
lab_processes=$(($(nproc) > 2 ? 3 : 2))

# Running parts and tests

# part NAME COMMAND…: runs a part, keeps what it writes, and notes how long it took and how it ended.
part() {
  local name=$1 begun=$SECONDS status=0
  shift
  say "$name"
  "$@" >"$results/$name.log" 2>&1 || status=$?
  printf '%d\t%d\t%s\n' $((SECONDS - begun)) $status "$name" >>"$results/parts"
  return $status
}

# serially PART NAME…: suites or tests in one process, one after the other, so that each test's seconds are its own.
serially() {
  local file=$results/$1/${2//\//.} IFS='|'
  shift
  NO_COLOR=1 "$test_program" --testing-library swift-testing --no-parallel --filter "^($*)[/(]" \
    --event-stream-version 0 --event-stream-output-path "$file.jsonl" >"$file.log" 2>&1 ||
    { echo "exit status $? of $file.log" && exit 1; }
}

# tests PART PROCESSES EACH: runs the suites or tests that the input names, in this order; each process takes EACH lines.
tests() {
  mkdir "$results/$1"
  export -f serially
  results=$results test_program=$test_program part "$1" xargs -r -P "$2" -L "$3" bash -c 'serially "$@"' - "$1"
}

# Selecting and ordering tests

list_tests() { "$test_program" --testing-library swift-testing --list-tests | sed 's/(.*//'; }

# in_order LIST: the tests or suites of the input, sorted by a list of order.txt.
in_order() {
  awk -v list="$1" -f Tests/Support/Runner/rank.awk Tests/Support/Runner/order.txt - | sort -s -n -k 1,1 | cut -d ' ' -f 2
}

small_suites() { list_tests | grep -v '^LabTests' | sed 's|/.*||' | uniq | in_order small; }

# The upgrade tests start from the default k3s version.
without_upgrades() { if [ -n "${LAB_K3S_VERSION:-}" ]; then grep -v UpgradeTests; else cat; fi; }

lab_tests() { list_tests | grep '^LabTests' | without_upgrades | in_order lab; }

# The three longest tests have a process each. All others share a line, and thus a process: nearly all of them are skipped,
# and each process takes most of a second to start.
default_lab_tests() {
  lab_tests | in_order default-lab |
    awk 'NR <= 3 { print; next } { others = others " " $0 } END { print others }'
}

# long_groups [PATTERN]: the names of the groups, or of those with a test module that matches.
long_groups() { awk -v module="${1:-}" '/^[a-z]/ && $2 ~ module && !seen[$1]++ { print $1 }' Tests/Support/Runner/long-groups.txt; }

# in_group GROUP: the tests or suites of the input that belong to the group.
in_group() {
  # grep fails for an empty selection.
  awk -v group="$1" -f Tests/Support/Runner/select-group.awk Tests/Support/Runner/long-groups.txt - | grep .
}

# runs_group GROUP: whether this run includes the group.
runs_group() { [[ $scope == long && ${group:-$1} == "$1" ]]; }

# runs_module PATTERN: whether the selected group, if any, has tests of a matching module.
runs_module() { [ -z "$group" ] || grep -qxF "$group" <<<"$(long_groups "$1")"; }

# The stand-in's tests and the benchmarks boot labs of their own.
has_lab() { [[ $scope == usual || $scope == long ]] && is_root && { runs_module LabTests || runs_group tools; }; }

# The stages

prepare_tests() {
  rm -rf "$results"
  mkdir -p "$results"
  export PATH="$oracles/bin:$PATH" HELIX_ORACLES="$oracles" HELIX_TESTS=$scope
  # Of the reference programs' thousands of modules, Python compiles and caches only those that the tests load.
  unset PYTHONDONTWRITEBYTECODE

  ! has_lab || { select_k3s && $lab install; }
  [ "$scope" = quick ] || has_kubernetes_packages ||
    say "conda-forge has no Kubernetes server for $(uname -m), so the tests against the real Kubernetes API are skipped"
}

start_background_parts() {
  beside_build &
  beside=$!
  [ "$scope" = quick ] || part components download_components &
  components=$!
}

# The lab tests leave a core idle while they wait for their clusters. Without them, the linters start with the build.
start_linters() {
  [ -n "$group" ] || part format lint_swift_and_shell &
  lint=$!
}

beside_build() {
  local result=0
  ! has_lab || part labs prepare_labs || result=1
  [[ $scope == quick || -n $group ]] || part browser install_browser || result=1
  part programs install_oracles || return
  [ -n "$group" ] || part lint lint_python_and_workflows || result=1
  return $result
}

# Lists what helix-infra and k3s would write on a machine that a test mistakes for a host or for its home directory.
machine_state() {
  find /etc/rancher /var/lib/helix-infra /var/lib/rancher ~/.config/sops ~/.kube/config ~/.ssh/known_hosts \
    -maxdepth 3 -printf '%p %s %T@\n' 2>/dev/null || :
}

# check_machine STATE: fails if the tests have changed the output of `machine_state`.
check_machine() {
  diff <(printf '%s\n' "$1") <(printf '%s\n' "$(machine_state)") ||
    { echo 'a test has changed these files outside its own directories' && return 1; }
}

# Sets `test_program`, and returns the status of the build.
build_tests() {
  local build=(build_whole) binaries=$whole_binaries
  if [ "$scope" = quick ]; then
    # The compiler is faster with huge pages.
    build=(env GLIBC_TUNABLES=glibc.malloc.hugetlb=1 HELIX_DEVELOPMENT=1 "${swift_build[@]}") binaries=.build/debug
  fi
  test_program=$PWD/$binaries/helix-infraPackageTests.xctest
  part build "${build[@]}" "${strict_build[@]}" --build-tests
}

wait_for_installations() {
  wait "$beside" || result=1
  wait "$components" || result=1
}

# The stand-in's servers mostly wait for leases and elections, so its tests overlap with the next stages.
start_stand_in_tests() {
  ! runs_group tools || ! is_root || part stand-in Tests/Lab/k3s-stand-in/run-tests &
  stand_in=$!
}

run_small_tests() {
  if [ "$scope" = quick ]; then
    small_suites | grep -v HelixSSHTests | tests small 4 8 || result=1
  elif [ -z "$group" ]; then
    # Many tests run servers of their own; more at once would starve on a small machine.
    # GOGC reduces the garbage collections of kubectl and the API server.
    small_suites | GOGC=400 tests small 5 8 || result=1
  elif runs_module ^Helix; then
    small_suites | in_group "$group" | GOGC=400 tests small 4 1 || result=1
  fi
}

run_benchmarks() { ! runs_group tools || part benchmarks try_benchmarks || result=1; }

wait_for_stand_in_tests() { wait "$stand_in" || result=1; }

run_lab_tests() {
  has_lab && runs_module LabTests || return 0
  trap remove_labs EXIT
  if [ "$scope" = long ]; then long_lab_tests; else default_lab_tests | tests lab "$lab_processes" 1; fi || result=1
}

# Groups do not overlap, because some tests watch all processes of the machine.
long_lab_tests() {
  local name result=0
  need_released released HELIX_RELEASED_BINARY "$commit_0_1" || result=1
  need_released released-0.2 HELIX_RELEASED_0_2_BINARY "$commit_0_2" || result=1
  need_released released-0.3 HELIX_RELEASED_0_3_BINARY "$commit_0_3" || result=1
  for name in ${group:-$(long_groups LabTests)}; do
    lab_tests | in_group "$name" | tests "$name" "$lab_processes" 1 || result=1
  done
  return $result
}

# need_released GROUP VARIABLE COMMIT: if the group runs and the variable is empty, sets it to a build of the commit.
need_released() {
  runs_group "$1" && [ -z "${!2:-}" ] || return 0
  local directory=$PWD/.build/released-${3:0:8}
  export "$2=$directory/$whole_binaries/helix-infra"
  part "build-$1" build_commit "$3" "$directory"
}

wait_for_linters() { wait "$lint" || result=1; }

print_summary() {
  python3 Tests/Support/Runner/summary.py "$results" || result=1
  [[ $scope != usual && $scope != long || -n $group ]] || is_root || say 'the lab tests were skipped because they require root'
}
