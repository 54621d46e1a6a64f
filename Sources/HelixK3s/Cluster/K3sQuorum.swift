import HelixModel
package import HelixPlan
import HelixSpec

/// What a server is asked about etcd's votes while a plan is carried out.
package enum K3sQuorum {
  /// Prints what `EtcdStatus` reads, within the 40 s that a count of votes has, whatever hangs.
  static let script = """
    \(EtcdMember.script)
    \(upgradeJobs)
    helix_etcd
    if [ -x \(K3sPaths.binary) ] && systemctl is-active --quiet k3s.service; then
      helix_upgrades && timeout 8 \(K3sPaths.binary) kubectl get --raw /readyz >/dev/null 2>&1 &&
        echo ready
      helix_nodes=$(timeout 10 \(K3sPaths.binary) kubectl get nodes \\
        -o jsonpath=\(shellQuoted(template)) 2>/dev/null) && {
        echo voters
        printf '%s\\n' "$helix_nodes" | awk \(shellQuoted(EtcdMember.awk))
      }
    fi
    echo whole
    """

  /// POSIX sh with a function `helix_upgrades` that prints `upgrading NODE` for each node on which a
  /// job of system-upgrade-controller has not come to its end: it restarts k3s when its image is there.
  ///
  /// It fails where the API does not tell of jobs; a server whose API does not is unhealthy.
  static let upgradeJobs = """
    helix_upgrades() {
      helix_jobs=$(timeout 10 \(K3sPaths.binary) kubectl get jobs -A -l upgrade.cattle.io/node \\
        -o jsonpath=\(shellQuoted(jobs)) 2>/dev/null) || return 1
      printf '%s\\n' "$helix_jobs" |
        awk '$1 == "job" && !/ (Complete|Failed)/ { print "upgrading", $2 }' | sort -u
    }
    """

  private static let jobs =
    #"{range .items[*]}job {.metadata.labels.upgrade\.cattle\.io/node} "#
    + #"{.status.conditions[?(@.status=="True")].type}{"\n"}{end}"#

  private static let template =
    "{range .items[*]}\(EtcdMember.cell) "
    + #"{.metadata.name} {.status.conditions[?(@.type=="Ready")].status}{"\n"}{end}"#
}

extension ClusterState {
  /// The cluster's votes as the servers' answers tell them.
  package var quorum: Quorum { Quorum(counting: cluster.quorumCheck, seen: tracker) }
}
