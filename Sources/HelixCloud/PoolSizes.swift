/// How many machines pools are to have: a ConfigMap, so that all servers and helix-infra agree.
package enum PoolSizes {
  package static let name = "helix-infra-pools"
  /// The label that names a node's pool.
  package static let label = "helix.infra/pool"
  /// Stands in user data where the token goes that a machine joins with.
  package static let joinTokenMark = "@HELIX_JOIN_TOKEN@"

  /// POSIX sh that saves a size, for a server.
  package static func script(pool: String, size: Int) -> String {
    """
    # save the size \(size) of the pool \(pool)
    set -e
    k3s kubectl -n kube-system get configmap \(name) -o name >/dev/null 2>&1 ||
      k3s kubectl -n kube-system create configmap \(name) >/dev/null
    k3s kubectl -n kube-system patch configmap \(name) --type merge \\
      -p '{"data":{"\(pool)":"\(size)"}}' >/dev/null
    """
  }
}

/// The Secret with the certificate by which cluster-autoscaler and `helix-autoscaler` know each other.
package enum AutoscalerCertificate {
  package static let name = "cluster-autoscaler-externalgrpc"
}
