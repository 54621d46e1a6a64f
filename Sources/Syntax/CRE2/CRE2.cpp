#include "CRE2.h"

#include <re2/re2.h>

struct helix_pattern {
  const re2::RE2 expression;
};

helix_pattern *helix_pattern_create(const char *text, size_t count) {
  // Go's syntax is RE2's default; without Quiet, errors are written to stderr.
  return new helix_pattern{{re2::StringPiece(text, count), re2::RE2::Quiet}};
}

void helix_pattern_free(helix_pattern *pattern) { delete pattern; }

const char *helix_pattern_error(const helix_pattern *pattern) {
  return pattern->expression.ok() ? nullptr : pattern->expression.error().c_str();
}

bool helix_pattern_matches(
    const helix_pattern *pattern, const char *text, size_t count, bool anchored) {
  return pattern->expression.Match(
      re2::StringPiece(text, count), 0, count,
      anchored ? re2::RE2::ANCHOR_START : re2::RE2::UNANCHORED, nullptr, 0);
}
