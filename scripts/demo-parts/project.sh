# shellcheck shell=bash
# The demo's lab, and its copy of the example project.

repository=$PWD
work=$repository/.build/demo
# The home directory of the demo's commands, and the state of the mocks.
state=$repository/.build/demo-state
tools=$repository/.build/demo-tools
steps_log=$repository/.build/demo-steps.log
# shellcheck disable=SC2034  # for the scenarios
k3s_version=${LAB_K3S_VERSION:-$(awk '$1 == "version:" { print $2; exit }' inventory/cluster.yaml)}

lab() { "$repository/Tests/Lab/lab" "$1" --dir "$repository/.lab" "${@:2}"; }

# remove_lab: also stops the poller and the mocks, because they run in the lab's network.
remove_lab() { rm -rf .lab/cloud && lab down; }

# install_tools PYTHON-PACKAGE…
install_tools() {
  [ -x "$tools/bin/pip" ] || /usr/bin/python3 -m venv "$tools"
  "$tools/bin/pip" -q install --no-compile -c Tests/Support/Runner/constraints.txt "$@"
}

# create_project PATH-PREFIX [VARIABLE=VALUE…]: copies the example, and writes the script `run`.
# That script runs a command in the project and in the lab's network. It replaces the environment and the home
# directory, so the user's age keys, kubeconfig, cloud credentials and download cache are not used.
create_project() {
  rm -rf "$work" "$state" "$steps_log"
  mkdir -p "$state/home"
  Tests/Lab/example "$work" .lab
  # shellcheck disable=SC2154  # from scripts/common
  local variables=("HOME=$state/home" "PATH=$1$repository/$whole_binaries:$tools/bin:$PATH" LANG=C.UTF-8
    ${LAB_K3S:+"LAB_K3S=$LAB_K3S"} ${LAB_CACHE:+"LAB_CACHE=$LAB_CACHE"} "${@:2}")
  cat >"$work/run" <<END
#!/usr/bin/env bash
cd ${work@Q} || exit
exec ${repository@Q}/Tests/Lab/lab run -- env -i TERM="\$TERM" ${variables[*]@Q} "\$@"
END
  chmod +x "$work/run"
  # Otherwise, the project would be an ignored directory of this repository.
  "$work/run" git init --quiet --initial-branch main
}
