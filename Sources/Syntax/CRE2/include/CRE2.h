// What HelixRE2 needs of RE2, which is C++, as functions of C.
#pragma once
#include <stdbool.h>
#include <stddef.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct helix_pattern helix_pattern;

// Always a pattern, to be freed; where RE2 cannot read the text, it has an error and matches nothing.
helix_pattern *_Nonnull helix_pattern_create(const char *_Nonnull text, size_t count);
void helix_pattern_free(helix_pattern *_Nonnull pattern);
// NULL where the pattern can be used; lives as long as the pattern.
const char *_Nullable helix_pattern_error(const helix_pattern *_Nonnull pattern);
// Whether it matches anywhere in a text or, if anchored, from its beginning; any thread may ask.
bool helix_pattern_matches(
    const helix_pattern *_Nonnull pattern, const char *_Nonnull text, size_t count, bool anchored);

#ifdef __cplusplus
}
#endif
