/// Scheduling constraints for pods that manage the cluster itself and therefore run on servers.
package enum ControlPlanePods {
  package static let affinity: ManifestValue = [
    "nodeAffinity": [
      "requiredDuringSchedulingIgnoredDuringExecution": [
        "nodeSelectorTerms": [
          ["matchExpressions": [["key": .text(NodeLabels.controlPlane), "operator": "Exists"]]]
        ]
      ]
    ]
  ]

  /// Tolerations that let the pods run while every server is cordoned, tainted or under load.
  package static let tolerations: [ManifestValue] = {
    let general: [ManifestValue] = [
      ["key": "CriticalAddonsOnly", "operator": "Exists"],
      ["key": "node-role.kubernetes.io/etcd", "operator": "Exists", "effect": "NoExecute"],
    ]
    let roles = ["master", "controlplane", "control-plane"].map { role -> ManifestValue in
      [
        "key": "node-role.kubernetes.io/\(role)", "operator": "Exists", "effect": "NoSchedule",
      ]
    }
    return general + roles
  }()
}
