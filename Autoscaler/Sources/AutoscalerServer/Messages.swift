public import GRPCCore
public import HelixLinodeAPI

extension ProtoNodeGroup {
  init(_ group: NodeGroup) {
    id = group.id
    minSize = Int32(clamping: group.minimum)
    maxSize = Int32(clamping: group.maximum)
  }
}

extension NodeReference {
  init(_ node: ProtoExternalGrpcNode) {
    self.init(name: node.name, providerID: node.providerID)
  }
}

extension ProtoInstance {
  init(_ instance: GroupInstance) {
    id = instance.id
    status.instanceState =
      switch instance.state {
      case .creating: .instanceCreating
      case .running: .instanceRunning
      case .deleting: .instanceDeleting
      }
    guard let failure = instance.failure else { return }
    status.errorInfo.errorCode = failure.code
    status.errorInfo.errorMessage = failure.message
    // This is OutOfResourcesErrorClass, which makes cluster-autoscaler back off from the group.
    status.errorInfo.instanceErrorClass = 1
  }
}

extension KubernetesNode {
  init(_ template: NodeTemplate) {
    metadata.name = template.name
    metadata.labels = template.labels
    spec.taints = template.taints.map { taint in
      .with {
        $0.key = taint.key
        $0.value = taint.value
        $0.effect = taint.effect
      }
    }
    status.capacity = template.capacity.mapValues { text in .with { $0.string = text } }
    status.allocatable = template.allocatable.mapValues { text in .with { $0.string = text } }
    // cluster-autoscaler places no pods on a node that is not ready.
    status.conditions = [
      .with {
        $0.type = "Ready"
        $0.status = "True"
      }
    ]
  }
}

extension NodeGroupError: @retroactive CustomStringConvertible, @retroactive RPCErrorConvertible {
  public var description: String { message }

  public var rpcErrorCode: RPCError.Code {
    switch kind {
    case .unknownGroup: .notFound
    case .refused: .failedPrecondition
    case .unavailable: .unavailable
    }
  }

  public var rpcErrorMessage: String { message }
}
