# Functions that change a host's packages, without prompts.

# The seconds for which the whole script waits for locks.
helix_lock_timeout=${helix_lock_timeout?}
helix_lock_waited=0

. package-query.sh

# `helix_load_proxy` exports the proxy variables of /etc/environment, unless the session has its own.
#
# Only pam_env reads that file, so a background step, which systemd starts, does not inherit them. The file is not a
# shell script: pam_env ignores `export`, ends a line at `#`, removes quotes and expands nothing. Only built-in commands
# handle the values, which can contain a password.
helix_load_proxy() {
  [ -z "${http_proxy-}${https_proxy-}" ] && [ -r /etc/environment ] || return 0
  while read -r helix_line || [ -n "$helix_line" ]; do
    helix_line=${helix_line#export }
    helix_line=${helix_line%%#*}
    case $helix_line in
      http_proxy=* | https_proxy=* | ftp_proxy=* | all_proxy=* | no_proxy=*) ;;
      HTTP_PROXY=* | HTTPS_PROXY=* | FTP_PROXY=* | ALL_PROXY=* | NO_PROXY=*) ;;
      *) continue ;;
    esac
    helix_value=${helix_line#*=}
    helix_value=${helix_value%"${helix_value##*[![:space:]]}"}
    case $helix_value in [\"\']*) helix_value=${helix_value#?} helix_value=${helix_value%[\"\']} ;; esac
    export "${helix_line%%=*}=$helix_value"
  done </etc/environment
}

# `helix_apt_is_locked` succeeds if a process holds a lock of apt or dpkg, and sets `helix_lock` and `helix_holder`.
#
# These are fcntl locks, which flock(1) cannot test. The device numbers in /proc/locks differ from those of stat(1) on
# btrfs and overlayfs, so this compares the files that the listed processes have open.
helix_apt_is_locked() {
  helix_apt_paths
  # shellcheck disable=SC2013  # Each line is one number.
  for helix_holder in $(awk '$2 == "POSIX" && !seen[$5]++ { print $5 }' /proc/locks); do
    for helix_lock in "${helix_dpkg_status%/*}/lock-frontend" "${helix_dpkg_status%/*}/lock" \
      "${helix_apt_lists}lock" "${helix_apt_archives}lock"; do
      for helix_fd in "/proc/$helix_holder/fd/"*; do
        # shellcheck disable=SC3013  # dash, bash and busybox have -ef.
        if [ "$helix_fd" -ef "$helix_lock" ] && grep -qs '^lock:' "/proc/$helix_holder/fdinfo/${helix_fd##*/}"; then
          return 0
        fi
      done
    done
  done
  return 1
}

# `helix_apt_wait` waits until no lock is held, or exits with 75 (EX_TEMPFAIL).
#
# It reports the name of the holder and not its arguments, which can contain a proxy password.
helix_apt_wait() {
  helix_reported=''
  while helix_apt_is_locked; do
    helix_process="process $helix_holder ($(cat "/proc/$helix_holder/comm" 2>/dev/null || :))"
    if [ "$helix_lock_waited" -ge "$helix_lock_timeout" ]; then
      echo "$helix_process still holds $helix_lock after $helix_lock_timeout s" >&2
      echo "helix-cause: package-lock $helix_holder" >&2
      exit 75
    fi
    [ "$helix_reported" = "$helix_holder" ] || echo "waiting for $helix_process to release $helix_lock"
    helix_reported=$helix_holder
    sleep 3
    helix_lock_waited=$((helix_lock_waited + 3))
  done
}

# `helix_apt_run COMMAND…` runs apt-get or dpkg when no lock is held, and again if another process took one first.
#
# needrestart is suspended, because it would restart k3s on every node at once.
helix_apt_run() {
  export DEBIAN_FRONTEND=noninteractive DEBIAN_PRIORITY=critical NEEDRESTART_SUSPEND=1
  helix_load_proxy
  while :; do
    helix_apt_wait
    "$@" && return
    helix_status=$?
    helix_apt_is_locked || return "$helix_status"
    # Counts each attempt, so that the loop ends even if the lock is always released in time.
    [ "$helix_lock_waited" -lt "$helix_lock_timeout" ] || return "$helix_status"
    helix_lock_waited=$((helix_lock_waited + 3))
  done
}

# `helix_apt_change ARGUMENT…` runs an apt-get that changes the host.
#
# DPkg::Lock::Timeout covers only the locks of dpkg. The dpkg options are DPKG_OPTIONS of ansible/modules/apt.py.
# Without `confdef`, the ucf of Debian 13 does not update configuration files that the user never edited.
helix_apt_change() {
  helix_apt_run helix_apt_get -y -o DPkg::Lock::Timeout=10 \
    -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold "$@"
}

helix_dpkg_configure() { helix_apt_run dpkg --force-confdef --force-confold --configure -a; }

# `helix_apt_recover` replays dpkg's journal after a crash, because apt refuses every change while it has an entry
# (apt-pkg/deb/debsystem.cc, `CheckUpdates`). This configures the unpacked packages, as any change by apt would. dpkg
# empties the journal even if a package fails, and the next apt-get then repairs or reports that package.
helix_apt_recover() {
  helix_apt_wait
  set -- "${helix_dpkg_status%/*}/updates/"[0-9]*
  [ ! -e "$1" ] || helix_dpkg_configure || :
}

# `helix_apt_change_removing ALLOWED ARGUMENT…` is `helix_apt_change`, but fails without a change if apt would remove a
# package that is not a line of ALLOWED. The plan has checked that, but the host may have changed since.
helix_apt_change_removing() {
  helix_allowed=$1
  shift
  helix_apt_wait
  helix_others=$(helix_apt_removals "$@" | grep -vxF -e "$helix_allowed" || :)
  if [ -n "$helix_others" ]; then
    # shellcheck disable=SC2086  # Splitting joins the names into one line.
    echo "apt would also remove these packages:" $helix_others >&2
    echo "if they can be removed, add an earlier task that names them with state: absent" >&2
    return 1
  fi
  helix_apt_recover
  helix_apt_change "$@"
}

# `helix_apt_refresh` refreshes the package lists, and fails if any source fails, as Ansible's apt module does.
helix_apt_refresh() {
  helix_apt_paths
  rm -f "$helix_refresh_record"
  helix_apt_change -o APT::Update::Error-Mode=any update || {
    helix_status=$?
    echo "if a source keeps failing, correct or remove it in /etc/apt/sources.list or /etc/apt/sources.list.d" >&2
    return "$helix_status"
  }
  if ! helix_digest=$(helix_apt_digest); then
    echo "apt has no package lists after a refresh; add a source to /etc/apt/sources.list.d" >&2
    return 1
  fi
  touch -c "$helix_apt_stamp"
  (umask 077 && mkdir -p "${helix_refresh_record%/*}" && echo "$helix_digest" >"$helix_refresh_record")
}

# `helix_apt_upgrade` completes an interrupted installation, and upgrades all packages.
helix_apt_upgrade() { helix_dpkg_configure && helix_apt_change dist-upgrade; }

# `helix_install_packages NAME…` installs packages without their recommended ones, with any package manager.
#
# dnf waits for its lock by default (`exit_on_lock` in dnf.conf(5)).
helix_install_packages() {
  helix_load_proxy
  case $(helix_package_manager) in
    apt)
      helix_apt_recover
      helix_apt_change --no-install-recommends install "$@" && return
      # The lists may be old, and the packages may come from a source that did not fail.
      helix_apt_refresh || :
      # An interrupted attempt may have unpacked a package without its dependencies.
      helix_apt_change --no-install-recommends --no-remove --fix-broken install || :
      helix_apt_change --no-install-recommends install "$@"
      ;;
    dnf) dnf install -y --setopt=install_weak_deps=False "$@" ;;
    zypper) ZYPP_LOCK_TIMEOUT=$helix_lock_timeout zypper --non-interactive install --no-recommends "$@" ;;
    *) echo "cannot install $*: the host has no usable apt, dnf or zypper" >&2 && return 1 ;;
  esac
}
