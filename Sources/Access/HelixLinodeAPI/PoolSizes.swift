/// The desired sizes of the pools, stored in a ConfigMap so that all servers and helix-infra agree.
package enum PoolSizes {
  package static let name = "helix-infra-pools"
  /// The key of the node label whose value is the pool name.
  package static let label = "helix.infra/pool"
  /// The placeholder for the join token in user data.
  package static let joinTokenPlaceholder = "@HELIX_JOIN_TOKEN@"

  /// Returns a POSIX shell script that saves a pool's size.
  ///
  /// The script must run on a server.
  package static func script(pool: String, size: Int) -> String {
    """
    # save the size \(size) of the pool \(pool)
    set -e
    export NO_PROXY='*'
    k3s kubectl -n kube-system get configmap \(name) -o name >/dev/null 2>&1 ||
      k3s kubectl -n kube-system create configmap \(name) >/dev/null
    k3s kubectl -n kube-system patch configmap \(name) --type merge \\
      -p '{"data":{"\(pool)":"\(size)"}}' >/dev/null
    """
  }
}

/// The Secret with the certificate that cluster-autoscaler and `helix-autoscaler` use for mutual TLS.
package enum AutoscalerCertificate {
  package static let name = "cluster-autoscaler-externalgrpc"
}
