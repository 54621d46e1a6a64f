# Prepares the environment of ansible-playbook. The inputs have a prefix, because Ansible inherits the environment.

# The short names of the built-in roles, separated by spaces.
helix_roles=${helix_roles?}
# The full names of the native modules outside ansible.builtin, separated by spaces.
helix_modules=${helix_modules?}
# For report.py: the plays to run, and the servers of the cluster.
helix_plays=${helix_plays?}
helix_servers=${helix_servers?}
# The source of each plugin.
helix_decryptions_py=${helix_decryptions_py?}
helix_disclosure_py=${helix_disclosure_py?}
helix_pause_py=${helix_pause_py?}
helix_report_py=${helix_report_py?}
helix_secrets_py=${helix_secrets_py?}
helix_templates_py=${helix_templates_py?}

# `helix_setup DIRECTORY` writes the collection helix.infra: the plugins, and the built-in roles without tasks.
#
# Ansible also finds collections on Python's path (COLLECTIONS_SCAN_SYS_PATH), so the user's collection path is kept.
helix_setup() {
  collection=$1/ansible_collections/helix/infra
  for role in $helix_roles; do mkdir -p "$collection/roles/$role/tasks"; done
  mkdir -p "$collection/plugins/action" "$collection/plugins/callback" "$collection/plugins/plugin_utils"
  printf '%s\n' "$helix_pause_py" >"$collection/plugins/action/pause.py"
  printf '%s\n' "$helix_report_py" >"$collection/plugins/callback/report.py"
  printf '%s\n' "$helix_decryptions_py" >"$collection/plugins/plugin_utils/decryptions.py"
  printf '%s\n' "$helix_disclosure_py" >"$collection/plugins/plugin_utils/disclosure.py"
  printf '%s\n' "$helix_secrets_py" >"$collection/plugins/plugin_utils/secrets.py"
  printf '%s\n' "$helix_templates_py" >"$collection/plugins/plugin_utils/templates.py"
  # Ansible resolves the modules of every play, also of the native ones. Their stand-ins come last on Python's path, so
  # that an installed collection wins. Python then loads the sitecustomize that this one hides.
  for module in $helix_modules; do
    modules=$1/missing/ansible_collections/$(printf %s "${module%.*}" | tr . /)/plugins/modules
    mkdir -p "$modules"
    message="a delegated play needs this collection: ansible-galaxy collection install ${module%.*}"
    printf '%s\n' '#!/bin/sh' "echo '{\"failed\": true, \"msg\": \"$message\"}'" >"$modules/${module##*.}.py"
  done
  printf '%s\n' 'import importlib.machinery, os, runpy, sys' 'here = os.path.dirname(__file__)' \
    'sys.path.append(here + "/missing")' \
    'hidden = importlib.machinery.PathFinder.find_spec(__name__, [path for path in sys.path if path != here])' \
    'hidden and runpy.run_path(hidden.origin)' >"$1/sitecustomize.py"
  # Ansible requires UTF-8.
  export LC_ALL=C.UTF-8 PYTHONPATH="$1${PYTHONPATH:+:$PYTHONPATH}" PYTHONDONTWRITEBYTECODE=1
  export ANSIBLE_STDOUT_CALLBACK=helix.infra.report ANSIBLE_NOCOLOR=1 ANSIBLE_FORCE_COLOR=0
  export HELIX_PLAYS="$helix_plays" HELIX_SERVERS="$helix_servers"
}
