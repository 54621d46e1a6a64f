// Typed wrappers for the variadic functions of libcurl, which Swift cannot call.
#pragma once
#define CURL_DISABLE_TYPECHECK
#define CURL_DISABLE_DEPRECATION
#include <curl/curl.h>

static inline void helix_curl_set_number(CURL *handle, CURLoption option, long value) {
  curl_easy_setopt(handle, option, value);
}

static inline void helix_curl_set_pointer(CURL *handle, CURLoption option, const void *value) {
  curl_easy_setopt(handle, option, value);
}

static inline void helix_curl_set_callback(CURL *handle, CURLoption option, curl_write_callback value) {
  curl_easy_setopt(handle, option, value);
}

// The replacement for this option needs libcurl 7.85; Ubuntu 22.04 has 7.81.
static inline void helix_curl_follow_redirects(CURL *handle, int to_http) {
  curl_easy_setopt(handle, CURLOPT_FOLLOWLOCATION, 1L);
  curl_easy_setopt(handle, CURLOPT_MAXREDIRS, 20L);
  curl_easy_setopt(handle, CURLOPT_REDIR_PROTOCOLS, (long)(CURLPROTO_HTTPS | (to_http ? CURLPROTO_HTTP : 0)));
}
