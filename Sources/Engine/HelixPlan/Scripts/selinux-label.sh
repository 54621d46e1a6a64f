# `helix_keep_label NEW PATH` gives the file or link NEW the SELinux label that it needs before it is renamed to PATH.
#
# A rename keeps the label of NEW. As in Ansible (module_utils/basic.py, `atomic_move`), a file inherits the label of
# the file that it replaces, and anything else gets the policy's default for PATH. Does nothing without SELinux.
helix_keep_label() (
  PATH=$PATH:/usr/sbin:/sbin
  selinuxenabled 2>/dev/null || exit 0
  if [ -f "$2" ] && [ ! -L "$2" ] && [ ! -L "$1" ]; then
    label=$(stat -c %C -- "$2") || exit
    # NFS and FAT have one label for all files, and reject chcon.
    [ "$label" = "$(stat -c %C -- "$1")" ] || chcon -h -- "$label" "$1"
  else
    if [ -L "$1" ]; then type=lnk_file; else type='file'; fi
    # Where the policy has no default, as in /tmp, or the file system rejects it, the inherited label is correct.
    label=$(matchpathcon -n -m "$type" "$2" 2>/dev/null) || exit 0
    [ "$label" = '<<none>>' ] || chcon -h -- "$label" "$1" 2>/dev/null || :
  fi
)
