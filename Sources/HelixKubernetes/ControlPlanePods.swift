/// Where pods run that look after the cluster itself: on servers.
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

  /// They must run while every server is cordoned, tainted or loaded.
  package static let tolerations: [ManifestValue] = {
    let wholes: [ManifestValue] = [
      ["key": "CriticalAddonsOnly", "operator": "Exists"],
      ["key": "node-role.kubernetes.io/etcd", "operator": "Exists", "effect": "NoExecute"],
    ]
    let roles = ["master", "controlplane", "control-plane"].map { role -> ManifestValue in
      [
        "key": "node-role.kubernetes.io/\(role)", "operator": "Exists", "effect": "NoSchedule",
      ]
    }
    return wholes + roles
  }()
}
