# Prints the state of the files that k3s reads, as `InstalledFiles` parses it.

# `server` or `agent`.
helix_role=${helix_role?}
# Paths, separated by spaces: those of `k3s.files`, those among them that are not secret, the others that settings name,
# and all whose changes need a restart.
helix_declared=${helix_declared?}
helix_public=${helix_public?}
helix_named=${helix_named?}
helix_tracked=${helix_tracked?}

. checksums.sh
. k3s-units.sh
. tracked-files.sh

for helix_file in $helix_declared; do
  if [ -f "$helix_file" ]; then
    echo "file $helix_file $(stat -L -c '%a %U' "$helix_file") $(helix_fingerprint <"$helix_file")"
  elif [ -e "$helix_file" ]; then echo "irregular $helix_file"; fi
done
# The current content may be secret, unless helix-infra has written it as public.
for helix_file in $helix_public; do
  if [ -f "$helix_file" ] && grep -qsxF "public $helix_file" /var/lib/helix-infra/k3s-files/*.path; then
    awk '{ print "|" FILENAME, $0 }' "$helix_file"
  fi
done
for helix_file in $helix_named; do
  [ -e "$helix_file" ] || echo "missing $helix_file"
done
helix_find_service "$helix_role"
helix_unit=$helix_service.service
echo "unit $helix_unit"
# shellcheck disable=SC2086  # The paths contain no blanks or patterns.
helix_tracked_files "$helix_unit" $helix_tracked
echo end
