# Runs `helix_script`, which the caller defines, and prints its output in one piece, followed by a checksum.
# `VerifiedScript` parses the result.

helix_seal=${helix_seal?}
helix_limit=${helix_limit?}

# A variable cannot hold NUL, so another byte that is not text replaces it. The final dot keeps trailing newlines.
helix_sealed=$(
  { (helix_script) </dev/null; printf '%s status %s' "$helix_seal" "$?"; } | head -c "$helix_limit" | tr '\000' '\377'
  printf .
)
printf '%s begin%s%s end\n' "$helix_seal" "$helix_sealed" "$helix_seal"
# The command `facts` works on hosts without sha256sum.
printf %s "$helix_sealed" | sha256sum 2>/dev/null || echo "$helix_seal length $(($(printf %s "$helix_sealed" | wc -c)))."
