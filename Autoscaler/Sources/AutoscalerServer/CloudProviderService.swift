internal import GRPCCore
internal import HelixLinodeAPI

/// Implements cluster-autoscaler's gRPC cloud provider service with Linode pools.
struct CloudProviderService: ProtoCloudProvider.SimpleServiceProtocol {
  let provider: LinodePools

  func refresh(
    request: ProtoRefreshRequest, context: ServerContext
  ) async throws -> ProtoRefreshResponse {
    try await provider.refresh()
    return .init()
  }

  func nodeGroups(
    request: ProtoNodeGroupsRequest, context: ServerContext
  ) async throws -> ProtoNodeGroupsResponse {
    let groups = await provider.groups()
    return .with { $0.nodeGroups = groups.map(ProtoNodeGroup.init) }
  }

  func nodeGroupForNode(
    request: ProtoNodeGroupForNodeRequest, context: ServerContext
  ) async throws -> ProtoNodeGroupForNodeResponse {
    let group = await provider.group(of: NodeReference(request.node))
    // An empty ID means that the node is in no group.
    return .with { $0.nodeGroup = group.map(ProtoNodeGroup.init) ?? .init() }
  }

  func nodeGroupNodes(
    request: ProtoNodeGroupNodesRequest, context: ServerContext
  ) async throws -> ProtoNodeGroupNodesResponse {
    let instances = try await provider.instances(of: request.id)
    return .with { $0.instances = instances.map(ProtoInstance.init) }
  }

  func nodeGroupTargetSize(
    request: ProtoNodeGroupTargetSizeRequest, context: ServerContext
  ) async throws -> ProtoNodeGroupTargetSizeResponse {
    let size = try await provider.targetSize(of: request.id)
    return .with { $0.targetSize = Int32(clamping: size) }
  }

  func nodeGroupIncreaseSize(
    request: ProtoNodeGroupIncreaseSizeRequest, context: ServerContext
  ) async throws -> ProtoNodeGroupIncreaseSizeResponse {
    guard request.delta > 0 else {
      throw RPCError(code: .invalidArgument, message: "delta must be positive")
    }
    log("\(request.id): increase the size by \(request.delta)")
    try await provider.increase(request.id, by: Int(request.delta))
    return .init()
  }

  func nodeGroupDecreaseTargetSize(
    request: ProtoNodeGroupDecreaseTargetSizeRequest, context: ServerContext
  ) async throws -> ProtoNodeGroupDecreaseTargetSizeResponse {
    guard request.delta < 0 else {
      throw RPCError(code: .invalidArgument, message: "delta must be negative")
    }
    log("\(request.id): decrease the target size by \(-Int(request.delta))")
    try await provider.decreaseTarget(of: request.id, by: -Int(request.delta))
    return .init()
  }

  func nodeGroupDeleteNodes(
    request: ProtoNodeGroupDeleteNodesRequest, context: ServerContext
  ) async throws -> ProtoNodeGroupDeleteNodesResponse {
    log("\(request.id): delete \(request.nodes.map(\.name).joined(separator: ", "))")
    try await provider.delete(request.nodes.map(NodeReference.init), from: request.id)
    return .init()
  }

  func nodeGroupTemplateNodeInfo(
    request: ProtoNodeGroupTemplateNodeInfoRequest, context: ServerContext
  ) async throws -> ProtoNodeGroupTemplateNodeInfoResponse {
    let node = KubernetesNode(try await provider.template(of: request.id))
    let bytes = try node.serializedData()
    return .with {
      // cluster-autoscaler reads only `nodeInfo` before 1.34.2, and `nodeBytes` since 1.35.
      $0.nodeInfo = node
      $0.nodeBytes = bytes
    }
  }

  func gpuLabel(
    request: ProtoGPULabelRequest, context: ServerContext
  ) async throws -> ProtoGPULabelResponse { .init() }

  func getAvailableGPUTypes(
    request: ProtoGetAvailableGPUTypesRequest, context: ServerContext
  ) async throws -> ProtoGetAvailableGPUTypesResponse { .init() }

  func cleanup(
    request: ProtoCleanupRequest, context: ServerContext
  ) async throws -> ProtoCleanupResponse { .init() }

  // cluster-autoscaler uses its defaults for unimplemented methods.

  func nodeGroupGetOptions(
    request: ProtoNodeGroupAutoscalingOptionsRequest, context: ServerContext
  ) async throws -> ProtoNodeGroupAutoscalingOptionsResponse { throw unimplemented }

  func pricingNodePrice(
    request: ProtoPricingNodePriceRequest, context: ServerContext
  ) async throws -> ProtoPricingNodePriceResponse { throw unimplemented }

  func pricingPodPrice(
    request: ProtoPricingPodPriceRequest, context: ServerContext
  ) async throws -> ProtoPricingPodPriceResponse { throw unimplemented }

  private var unimplemented: RPCError { RPCError(code: .unimplemented, message: "unimplemented") }
}
