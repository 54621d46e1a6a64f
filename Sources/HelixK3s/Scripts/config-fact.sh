# Prints `overlay FILE KEY…`, `drop-in FILE` and its lines after `:|` for each file of config.yaml.d. Then prints
# `absent`, or config.yaml's mode, its lines after a `|`, and `end`. Secrets are replaced by their fingerprints.

# The keys whose values are secret, separated by spaces.
helix_secret_keys=${helix_secret_keys?}
# The text in front of a fingerprint.
helix_hidden_mark=${helix_hidden_mark?}

# Drops comments, because a secret may have been commented out, and the lines that continue a secret value.
helix_redact() {
  helix_hidden=
  helix_key=
  helix_uncommented | while IFS= read -r helix_line || [ -n "$helix_line" ]; do
    case $helix_line in
    '' | '#'* | '---'* | '...'*) continue ;;
    '{'* | '['* | '?'* | '%'*) echo '|helix-unreadable'; break ;;
    ' '* | '	'* | '-'*)
      helix_bare=${helix_line#"${helix_line%%[! 	]*}"}
      case $helix_bare in '' | '#'*) continue ;; esac
      # An indented key would not be recognised as a secret key.
      [ -n "$helix_key" ] || { echo '|helix-unreadable'; break; }
      [ -n "$helix_hidden" ] || printf '|%s\n' "$helix_line"
      continue ;;
    esac
    helix_key=${helix_line%%:*}
    case $helix_key in *[\"\'\ ]*) helix_key=$(printf '%s' "$helix_key" | tr -d "\"' ") ;; esac
    case " $helix_secret_keys " in
    *" ${helix_key%+} "*)
      helix_hidden=1
      printf '|%s: %s%s\n' "$helix_key" "$helix_hidden_mark" \
        "$(printf '%s' "${helix_line#*:}" | helix_scalar | helix_fingerprint)" ;;
    *)
      helix_hidden=
      printf '|%s\n' "$helix_line" ;;
    esac
  done
}
# Removes a byte order mark, and comments after values.
helix_uncommented() {
  sed -e "1s/^$(printf '\357\273\277')//" -e "s/^\([^\"'#]*\)[ 	]#.*/\1/" \
    -e "s/^\([^\"']*\"[^\"]*\"\)[ 	]*#.*/\1/" -e "s/^\([^\"']*'[^']*'\)[ 	]*#.*/\1/"
}
# Prints the value of a YAML scalar. The first `t` resets the flag that removing the leading blanks has set.
helix_scalar() {
  sed -e 's/^[ 	]*//' -e 't value' -e ':value' -e 's/^"\([^"]*\)".*/\1/;t end' -e "s/^'\([^']*\)'.*/\1/;t end" \
    -e 's/[ 	][ 	]*#.*//' -e 's/[ 	]*$//' -e ':end' | tr -d '\r\n'
}

for helix_file in /etc/rancher/k3s/config.yaml.d/*.[Yy][Aa][Mm][Ll] /etc/rancher/k3s/config.yaml.d/*.[Yy][Mm][Ll]; do
  [ -f "$helix_file" ] || continue
  printf 'overlay %s %s\n' "${helix_file##*/}" \
    "$(sed -n 's/^\([a-z0-9-]*+\{0,1\}\):.*/\1/p' "$helix_file" | tr '\n' ' ')"
  printf 'drop-in %s\n' "${helix_file##*/}"
  helix_redact <"$helix_file" | sed 's/^/:/'
done
if [ -f /etc/rancher/k3s/config.yaml ]; then
  stat -c 'mode %a %U' /etc/rancher/k3s/config.yaml
  helix_redact </etc/rancher/k3s/config.yaml
  echo end
else echo absent; fi
