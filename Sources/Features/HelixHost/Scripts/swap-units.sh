# `helix_swap_units` prints `disable UNIT` or `mask UNIT` for each unit that activates swap at boot, except those
# that /etc/fstab defines.
#
# dphys-swapfile, zram-tools and zram-config each enable a service. zram-generator(8), rpi-swap-generator(8) and
# systemd-gpt-auto-generator(8) create swap units on every boot, which can only be masked.
helix_swap_units() {
  for helix_link in /etc/systemd/system/*.wants/dphys-swapfile.service /etc/systemd/system/*.wants/zramswap.service \
    /etc/systemd/system/*.wants/zram-config.service /etc/systemd/system/*/*.swap /run/systemd/generator*/*/*.swap
  do
    # shellcheck disable=SC3013 # dash, bash and busybox have -ef.
    if [ ! -e "$helix_link" ] || [ "/etc/systemd/system/${helix_link##*/}" -ef /dev/null ]; then continue; fi
    case $helix_link in
    /etc/*) printf 'disable %s\n' "${helix_link##*/}" ;;
    *) grep -q '^SourcePath=.*/fstab$' "$helix_link" || printf 'mask %s\n' "${helix_link##*/}" ;;
    esac
  done
}
