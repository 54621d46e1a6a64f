# Prints `absent`, or the checksum and the version of the k3s binary, and `unrecorded` if apply should record it.
# `rolled-back` means that restart-k3s.sh has restored the file, and is unfinished or has left the node unhealthy.
: inline

. binary-record.sh

if [ -f /usr/local/bin/k3s ]; then
  helix_binary_is_recorded || { echo unrecorded; helix_condition=; }
  [ "$helix_condition" = intact ] || helix_checksum=$(sha256sum </usr/local/bin/k3s)
  echo "sha256 ${helix_checksum%% *}"
  # The version is not recorded, because it also shows whether the binary can run.
  helix_text=$(timeout 10 /usr/local/bin/k3s --version 2>/dev/null) || :
  case $helix_text in *'k3s version '*)
    helix_text=${helix_text#*k3s version }
    printf 'version %s\n' "${helix_text%%[[:space:]]*}" ;;
  esac
  helix_log=/var/lib/helix-infra/k3s-trial
  if [ -s "$helix_log" ]; then
    ! grep -qxF 'old /usr/local/bin/k3s' "$helix_log" || ! grep -qx back "$helix_log" || echo rolled-back
  elif [ -s "$helix_log.outcome" ] && read -r helix_text <"$helix_log.outcome" && [ "$helix_text" = 82 ]; then
    [ "$(stat -c %Z /usr/local/bin/k3s)" -gt "$(stat -c %Y "$helix_log.outcome")" ] || echo rolled-back
  fi
else echo absent; fi
