# The filter through which facts print k3s's settings, units and log lines.

# The text of redact.awk, and its lists of keys.
helix_redact_program=${helix_redact_program?}
helix_secret_keys=${helix_secret_keys?}
helix_mixed_keys=${helix_mixed_keys?}
helix_public_keys=${helix_public_keys?}
# The text in front of a fingerprint, and the text that identifies a file that helix-infra wrote.
helix_hidden_mark=${helix_hidden_mark?}
helix_generated_mark=${helix_generated_mark?}

# `helix_redact FORM [DECLARED]` filters stdin, as redact.awk describes.
helix_redact() {
  LC_ALL=C awk -v form="$1" -v declared="${2-}" -v secret="$helix_secret_keys" -v mixed="$helix_mixed_keys" \
    -v public="$helix_public_keys" -v generated="$helix_generated_mark" "$helix_redact_program"
}

# `helix_report FORM [DECLARED]` prints records as the lines of a fact, with fingerprints in place of hidden values.
#
# A line `recognized FINGERPRINT` follows a value that would also be hidden if the inventory did not declare it.
helix_report() {
  helix_redact "$@" | while IFS= read -r line; do
    fields=${line#*	}
    case $line in
    'secret	'* | 'hidden	'*)
      fingerprint=$(printf '%b' "${fields#*	}" | helix_fingerprint)
      printf '%s%s%s\n' "${fields%%	*}" "$helix_hidden_mark" "$fingerprint"
      case $line in secret*) printf 'recognized %s\n' "$fingerprint" ;; esac ;;
    'part	'*)
      # `part NUMBER VALUE PREFIX` is the start of a line. Most nodes have the same values.
      number=${fields%%	*} fields=${fields#*	}
      case $number in '' | *[!0-9]*) continue ;; esac
      eval "fingerprint=\${fingerprint_$number-}"
      [ -n "$fingerprint" ] || fingerprint=$(printf '%b' "${fields%%	*}" | helix_fingerprint)
      eval "fingerprint_$number=\$fingerprint"
      printf '%s%s%s' "${fields#*	}" "$helix_hidden_mark" "$fingerprint" ;;
    'credential	'*) printf '%b\n' "${fields#*	}" | sed 's/^/secret /' ;;
    *) printf '%s\n' "$line" ;;
    esac
  done
}
