// C wrappers for the parts of the RE2 C++ API used by HelixRE2.
#pragma once
#include <stdbool.h>
#include <stddef.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct helix_pattern helix_pattern;

// Compiles a pattern, which the caller must free. Never returns NULL.
// If the text is invalid, the pattern has an error and matches nothing.
helix_pattern *_Nonnull helix_pattern_create(const char *_Nonnull text, size_t count);
void helix_pattern_free(helix_pattern *_Nonnull pattern);
// Returns the compile error, or NULL for a valid pattern. The string is valid until the pattern is freed.
const char *_Nullable helix_pattern_error(const helix_pattern *_Nonnull pattern);
// Returns whether the text contains a match. An anchored match must begin at the start. Thread-safe.
bool helix_pattern_matches(
    const helix_pattern *_Nonnull pattern, const char *_Nonnull text, size_t count, bool anchored);

#ifdef __cplusplus
}
#endif
