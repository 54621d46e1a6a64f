import HelixSpec

/// Shell functions that facts and waits share; POSIX sh, and each tool has a stand-in where it may be missing.
package enum ShellLibrary {
  /// `helix_request SECONDS URL [TLS-DIRECTORY JSON]` prints the body of a successful response.
  ///
  /// With a directory, it posts the JSON with the client certificate in it. Otherwise it sends a GET and accepts any
  /// server certificate. It never uses a proxy, and exits with 127 if the host has no program to send the request.
  private static let request = #"""
    helix_request() (
      seconds=$1 url=$2 tls=${3-} json=${4-}
      ca=$tls/server-ca.crt crt=$tls/client.crt key=$tls/client.key
      if command -v curl >/dev/null; then
        set -- -k
        [ -z "$tls" ] || set -- --cacert "$ca" --cert "$crt" --key "$key" -d "$json"
        curl -fsS --noproxy '*' -m "$seconds" "$@" "$url"
      elif command -v wget >/dev/null; then
        set -- --no-check-certificate
        [ -z "$tls" ] || set -- --ca-certificate="$ca" --certificate="$crt" --private-key="$key" --post-data="$json"
        wget -q -O - --no-proxy -T "$seconds" -t 1 "$@" "$url"
      else
        rest=${url#*://} method=GET
        set -- openssl s_client -quiet -connect "${rest%%/*}"
        [ -z "$tls" ] || { method=POST; set -- "$@" -CAfile "$ca" -cert "$crt" -key "$key"; }
        [ "${url%%:*}" = https ] || set -- bash -c 'host=${0%:*}; host=${host#[}
          exec 3<>"/dev/tcp/${host%]}/${0##*:}" && cat >&3 && cat <&3' "${rest%%/*}"
        command -v "$1" >/dev/null || exit 127
        printf '%s /%s HTTP/1.0\r\nContent-Length: %s\r\n\r\n%s' "$method" "${rest#*/}" "${#json}" "$json" |
          timeout "$seconds" "$@" |
          awk 'NR == 1 { ok = / 200/ } ok && body { print } /^\r?$/ { body = 1 } END { exit !ok }'
      fi 2>/dev/null
    )
    """#

  /// `helix_http 127.0.0.1 PORT PATH` prints the body of a plain HTTP answer of this host.
  ///
  /// Where a cluster has IPv6 alone, k3s's own listeners, etcd's on 2381 among them, are on [::1] (k3s
  /// pkg/daemons/config, `Loopback`), so that is asked when nothing answers.
  package static let http = """
    \(request)
    helix_http() { helix_request 5 "http://$1:$2$3" || helix_request 5 "http://[::1]:$2$3"; }
    """

  /// `helix_https URL` prints the body of an HTTPS answer, whatever its certificate; it ends with 127 where no
  /// program can ask.
  package static let https = """
    \(request)
    helix_https() { helix_request 4 "$1"; }
    """

  /// `helix_local_server` prints the URL of this host's own server, with the address and port that k3s listens on.
  static let localServer = """
    helix_local_server() {
      sed -n 's/^ *server: *//p' \(K3sPaths.kubeconfig) 2>/dev/null | head -n 1 | grep . || echo https://127.0.0.1:6443
    }
    """

  /// `helix_ca_hash` reads a CA bundle and prints the hash that k3s puts into its tokens: of the bytes when it is
  /// one certificate, else of the self-signed root in DER that the first one leads to (k3s
  /// pkg/clientaccess/token.go, `hashCA`).
  package static let caHash = """
    helix_certificate() {
      awk -v number="$1" '/-BEGIN CERT/ { found++; next } /-END CERT/ { next } found == number'
    }
    helix_ca_hash() {
      helix_pem=$(cat; printf .)
      helix_pem=${helix_pem%.}
      case $helix_pem in
      *'-BEGIN CERTIFICATE-'*'-BEGIN CERTIFICATE-'*) ;;
      *'-BEGIN CERTIFICATE-'*) printf '%s' "$helix_pem" | sha256sum | cut -c1-64; return ;;
      *) return 1 ;;
      esac
      helix_root=$(
        helix_number=1
        while helix_body=$(printf '%s' "$helix_pem" | helix_certificate $helix_number); [ -n "$helix_body" ]; do
          echo "$helix_body" | base64 -d | od -An -v -tx1 | tr -d ' \\n'
          echo
          helix_number=$((helix_number + 1))
        done | awk '\(issuers)')
      if [ -n "$helix_root" ]; then printf '%s' "$helix_pem" | helix_certificate "$helix_root" | base64 -d
      else printf '%s' "$helix_pem"; fi | sha256sum | cut -c1-64
    }
    """

  /// Reads certificates in DER, a line of hexadecimal digits for each, and prints the number of the root.
  private static let issuers = """
    function byte(at) { return index(digits, substr($0, at, 1)) * 16 + index(digits, substr($0, at + 1, 1)) - 17 }
    # Finds where the content of the value at a place begins and ends.
    function enter(at,  size, count) {
      size = byte(at + 2); from = at + 4
      if (size > 127) {
        count = size - 128
        for (size = 0; count > 0; count--) { size = size * 256 + byte(from); from += 2 }
      }
      to = from + 2 * size
    }
    BEGIN { digits = "0123456789abcdef" }
    {
      enter(1); enter(from)
      if (substr($0, from, 2) == "a0") { enter(from); from = to }  # version
      enter(from); enter(to)  # serial number, algorithm
      start = to; enter(start); issuer[NR] = substr($0, start, to - start)
      enter(to)  # validity
      start = to; enter(start); subject[NR] = substr($0, start, to - start)
    }
    END {
      name = issuer[1]
      for (steps = 1; steps < NR; steps++) {
        above = ""
        for (one = 2; one <= NR; one++) if (subject[one] == name) {
          if (issuer[one] == name) { print one; exit }
          above = issuer[one]
        }
        name = above
      }
    }
    """

  /// `helix_token FILE` prints the CA hash and the keyed fingerprint of the password in a token,
  /// never the token; `helix_read_token FILE` sets `helix_hash` and `helix_rest` to both.
  package static let token = """
    helix_read_token() {
      helix_rest=$(cat "$1") || return
      helix_hash=
      case $helix_rest in
      K10*::*)
        helix_rest=${helix_rest#K10}
        helix_hash=${helix_rest%%::*}
        helix_rest=${helix_rest#*::}
        case $helix_rest in *:*) helix_rest=${helix_rest#*:} ;; esac ;;
      esac
    }
    helix_token() {
      helix_read_token "$1" || return
      printf 'token-ca %s\\n' "$helix_hash"
      printf 'token-password %s\\n' "$(printf '%s' "$helix_rest" | helix_fingerprint)"
    }
    """

  /// `helix_snapshot_key` reads a token and prints what tells what it has locked, snapshots too.
  ///
  /// `helix_token_in_etcd` prints it of the token that the cluster has now (k3s pkg/cluster/storage.go,
  /// `storageKey`). The key and the end of its range are /bootstrap/ and /bootstrap0.
  package static let tokenKey = """
    helix_snapshot_key() {
      IFS= read -r helix_rest || [ -n "$helix_rest" ] || return
      case $helix_rest in K10*::*) helix_rest=${helix_rest#*::}; helix_rest=${helix_rest#*:} ;; esac
      printf '%s' "$helix_rest" | sha256sum | cut -c1-12
    }
    helix_token_in_etcd() {
      helix_etcd_api kv/range '{"key":"L2Jvb3RzdHJhcC8=","range_end":"L2Jvb3RzdHJhcDA=","keys_only":true}' 3 |
        helix_fields key | head -n 1 | base64 -d | sed 's/.*\\///'
    }
    """
}
