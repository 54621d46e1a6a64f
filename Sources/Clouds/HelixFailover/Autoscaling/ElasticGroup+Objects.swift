import HelixAWS
import HelixKubernetes
import HelixModel
import HelixPlan
import HelixSpec
import HelixVolumes

/// The objects that an elastic group leaves in a cluster.
extension ElasticGroup {
  static func deleteJoinTokensInstruction(_ api: KubernetesAPI) -> Instruction {
    .run(
      titled: "delete earlier join tokens of the elastic group",
      renderScript(.deleteElasticTokens(description: tokenDescription, kubectl: api.kubectl)))
  }

  /// Returns the phase that deletes the autoscaler and the join token; nil if the cluster has no autoscaler.
  static func autoscalerRemovalPhase(
    from objects: ClusterObjects, reason: String = "this site has no elastic group"
  ) -> PhaseChange? {
    let own = ObjectName(namespace: AutoscalerObjects.namespace, name: autoscaler)
    guard objects.pausableObjects.contains(where: { $0.kind == .deployment && $0.name == own })
    else {
      return nil
    }
    // The Deployment is deleted last, because the next run uses it to detect an incomplete removal.
    let types = "rolebinding,role,clusterrolebinding,clusterrole,serviceaccount,deployment"
    return PhaseChange(
      type: "autoscaler", title: "delete the autoscaler of the former site", host: objects.api.host,
      fields: [FieldChange("Deployment \(own)", before: "restored")],
      reason: reason,
      instructions: [
        deleteJoinTokensInstruction(objects.api),
        objects.api.run(
          ["-n", own.namespace, "delete", types, own.name, "--ignore-not-found"],
          titled: "delete \(own)"),
      ])
  }
}
