# shellcheck shell=bash
# Packages of conda-forge: with micromamba if this machine has it, otherwise with py-rattler from PyPI.

# conda_install PREFIX SPEC…: installs the packages. The download cache is PREFIX.cache.
conda_install() {
  if command -v micromamba >/dev/null; then
    micromamba create --quiet --yes --root-prefix "$1.cache" --prefix "$1" --no-deps \
      --override-channels --channel conda-forge "${@:2}"
  else
    /usr/bin/python3 -m venv "$1.venv"
    "$1.venv/bin/pip" --quiet install -c "$LAB_HOME/../Support/Runner/constraints.txt" py-rattler
    "$1.venv/bin/python" "$LAB_HOME/programs/conda-install" "$@"
  fi
}
