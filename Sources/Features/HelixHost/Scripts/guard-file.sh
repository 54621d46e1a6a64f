# Backs up a file that takes effect as soon as it is written, and starts its rollback timer.

path=${path?}
backup=${backup?}
seconds=${seconds?}
# The text of guard-rollback.sh, to be stored on the host.
rollback=${rollback?}

. guard-timer.sh # from the caller

[ -d /run/systemd/system ] || exit 0
umask 077
rm -rf "$backup"
mkdir -p "$backup"
[ ! -e "$path" ] || cp -a -- "$path" "$backup/content"
helix_start_timer "$seconds" "$rollback"
