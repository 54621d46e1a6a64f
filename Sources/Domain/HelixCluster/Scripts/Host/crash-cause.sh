# A shell function that explains a crash loop of k3s.

helix_fatal_program=$(cat fatal-line.awk)

. crash-loop.sh
. data-dir.sh
. raw-text.sh

# `helix_crash_loop UNIT` prints the line that explains the last exit, or fails if the unit is not in a crash loop.
#
# The line comes with the settings that `FatalLine` removes from it, because a rollback replaces them on the host.
#
# A step that starts k3s resets NRestarts, so it never reports an exit from before a fix.
helix_crash_loop() (
  unit=$1
  case $(systemctl show -p NRestarts "$unit.service") in *=[1-9]*) ;; *) exit 1 ;; esac
  helix_is_crash_looping "$unit" || exit 1
  line=$(journalctl -b -q --no-pager -o cat -n 5000 -u "$unit.service" 2>/dev/null | LC_ALL=C awk "$helix_fatal_program")
  {
    helix_records "$unit" || :
    for file in /etc/rancher/k3s/token "$helix_data/server/token"; do
      [ ! -r "$file" ] || awk '{ print "token\t" $0 }' "$file"
    done
    [ ! -r /etc/rancher/k3s/registries.yaml ] || awk '{ print "registry\t" $0 }' /etc/rancher/k3s/registries.yaml
    printf 'log\t%s\n' "$line"
  } | helix_raw log "$line"
)
