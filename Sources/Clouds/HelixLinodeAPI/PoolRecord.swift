internal import HelixModel

/// The state of the pools, stored in a ConfigMap so that all servers and helix-infra agree.
///
/// A pool's name is the key of its desired size. All other keys have a dot, which no pool name has.
package struct PoolRecord: Hashable, Sendable {
  package static let name = "helix-infra-pools"
  /// The number of consecutive failed joins after which a pool stops creating machines.
  package static let failedJoinLimit = 3
  static let refreshErrorKey = "autoscaler.refresh-error"
  static let joinHistoryKey = "autoscaler.new-machines"

  /// The evidence of a failed join, which outlives its machine.
  package struct FailedJoin: Hashable, Sendable {
    package let time: String
    package let machine: String
    /// Whether k3s had stored the machine's node password, which it does at the first authenticated request.
    package let hasReachedServer: Bool
  }

  var entries: [String: String]

  package init(_ entries: [String: String]) { self.entries = entries }

  func size(of pool: String) -> Int { entries[pool].flatMap { Int($0) } ?? 0 }

  /// The reason why `helix-autoscaler` could not list the machines at its last attempt.
  package var refreshError: String? { entries[Self.refreshErrorKey] }

  package func failedJoins(of pool: String) -> Int {
    entries["\(pool).failed-joins"].flatMap { Int($0) } ?? 0
  }

  package func isStopped(_ pool: String) -> Bool { failedJoins(of: pool) >= Self.failedJoinLimit }

  package func lastFailedJoin(of pool: String) -> FailedJoin? {
    let fields = words(of: entries["\(pool).last-failed-join"] ?? "")
    guard fields.count == 3 else { return nil }
    return FailedJoin(time: fields[0], machine: fields[1], hasReachedServer: fields[2] == "reached")
  }
}

// MARK: - Scripts for a server

extension PoolRecord {
  private static let setup = """
    set -e
    export NO_PROXY='*'
    kubectl() { k3s kubectl -n kube-system --request-timeout=20s "$@"; }
    kubectl get configmap \(name) -o name >/dev/null 2>&1 || kubectl create configmap \(name) >/dev/null
    save() { kubectl patch configmap \(name) --type merge -p '{"data":{'"$1"'}}' >/dev/null; }
    """

  /// Returns a script that sets an entry, or deletes it if the value is nil.
  package static func script(setting key: String, to value: String?) -> String {
    let entry = "\"\(key)\":\(value.map { JSONText.write(.text($0)) } ?? "null")"
    return "\(setup)\nsave \(shellQuoted(entry))"
  }

  /// Returns a script that resets the count of failed joins, and so resumes a stopped pool.
  package static func successfulJoinScript(pool: String) -> String {
    script(setting: "\(pool).failed-joins", to: nil)
  }

  /// Returns a script that counts a failed join for each machine that is named on stdin, after an optional `LABEL:`.
  ///
  /// It deletes their node passwords, or k3s would reject the next machines with those names.
  package static func failedJoinScript(pool: String) -> String {
    #"""
    \#(setup)
    for machine in $(sed 's/.*://'); do
      count=$(kubectl get configmap \#(name) -o jsonpath='{.data.\#(pool)\.failed-joins}')
      case $count in *[!0-9]* | '') count=0 ;; esac
      password=$(kubectl delete secret --ignore-not-found -o name -- "$machine.node-password.k3s")
      if [ -n "$password" ]; then server=reached; else server=unreached; fi
      save '"\#(pool).failed-joins":"'$((count + 1))'",
        "\#(pool).last-failed-join":"'"$(date -u +%Y-%m-%dT%H:%M:%SZ) $machine $server"'"'
    done
    """#
  }
}

/// The Secret with the certificate that cluster-autoscaler and `helix-autoscaler` use for mutual TLS.
package enum AutoscalerCertificate {
  package static let name = "cluster-autoscaler-externalgrpc"
}
