import FoundationEssentials
import HelixAWS
import HelixKubernetes
import HelixModel
import HelixPlan
import HelixVolumes

/// Builds instructions that change an EKS target directly, without CloudFormation.
struct EKSCommands {
  let target: FailoverTarget

  private var cluster: String { target.template.name }
  private var awsCLI: ScriptLibrary { .awsCLI(region: target.target.region.value) }

  /// A script that writes the kubeconfig.
  ///
  /// It prints `true` on success, or the error from `helix_aws` on failure.
  var kubeconfigScript: String {
    renderScript(
      """
      \(awsCLI)
      written=$(helix_aws eks update-kubeconfig --name \(cluster) --alias \(cluster) \\
        --kubeconfig \(shellQuoted(URL(filePath: target.kubeconfig).absoluteURL.path))) && written=true
      printf '%s\\n' "$written"
      """)
  }

  func setUsageTag(_ use: EKSState.UsageState?, _ state: EKSState) -> Instruction {
    let tag = EKSState.usageTag
    let call =
      use.map { "tag-resource --tags \(tag)=\($0.rawValue)" } ?? "untag-resource --tag-keys \(tag)"
    return .run(
      titled: "set the tag \(tag)",
      renderScript("\(awsCLI)\naws eks \(call) --resource-arn \(shellQuoted(state.arn ?? ""))"))
  }

  /// The size of a node group.
  enum Size: CustomStringConvertible {
    case off
    /// The group's maximum size.
    ///
    /// The minimum size is raised to match, so that cluster-autoscaler cannot remove nodes.
    case full
    case atLeast(Int)

    var description: String {
      switch self {
      case .off: "off"
      case .full: "full"
      case .atLeast(let count): "\(count)"
      }
    }
  }

  func scale(_ group: String, to size: Size) -> Instruction {
    .run(
      titled: "set the size of node group \(group) to \(size)",
      renderScript(
        .eksScaleNodes(cluster: cluster, group: group, size: size.description, awsCLI: awsCLI)))
  }

  /// Returns the instructions that start the fixed nodes, and wait until `size` nodes are ready.
  func startNodes(awaiting size: Int) -> [Instruction] {
    let ready = Wait(
      "\(size) nodes of \(cluster) are ready",
      script: renderScript(
        """
        \(target.api.kubectl)
        states=$(helix_kubectl get nodes -l '!\(ElasticGroup.key)' \\
          -o 'jsonpath={range .items[*]}{.status.conditions[?(@.type=="Ready")].status}{"\\n"}{end}') || exit
        [ "$(printf '%s\\n' "$states" | grep -cx True)" -ge \(size) ]
        """), timeout: 900, interval: 5)
    return [
      scale(TargetTemplate.fixedNodeGroupPrefix, to: .full),
      waitForInstances(of: TargetTemplate.fixedNodeGroupPrefix, "running", are: size),
      .wait(ready),
    ]
  }

  /// The instructions that stop all nodes.
  ///
  /// The fixed nodes stop first, because they run the autoscaler, which would add new elastic nodes.
  var stopNodes: [Instruction] {
    [TargetTemplate.fixedNodeGroupPrefix, ElasticGroup.name].flatMap {
      [scale($0, to: .off), waitForInstances(of: $0, "pending,running", are: 0)]
    }
  }

  private func waitForInstances(of group: String, _ states: String, are count: Int) -> Instruction {
    .wait(
      Wait.onEC2(
        "node group \(group) of \(cluster) has \(count) instances",
        script: renderScript(
          """
          \(awsCLI)
          [ "$(aws ec2 describe-instances --filters Name=tag:eks:cluster-name,Values=\(cluster) \\
            'Name=tag:eks:nodegroup-name,Values=\(group)-*' Name=instance-state-name,Values=\(states) \\
            --query 'length(Reservations[].Instances[])')" \(count == 0 ? "=" : "-ge") \(count) ]
          """), timeout: 1800, interval: 5))
  }

  /// The instructions that install the EKS add-ons.
  ///
  /// The EBS driver needs the Pod Identity agent to assume its IAM role.
  var addons: [Instruction] {
    ["eks-pod-identity-agent", "aws-ebs-csi-driver"].flatMap { addon -> [Instruction] in
      // Poll instead of using the CLI's waiter, which fails on DEGRADED. An add-on is DEGRADED until its pods run on
      // the new nodes.
      let active = Wait.onEC2(
        "add-on \(addon) is active",
        script: renderScript(
          """
          \(awsCLI)
          [ "$(aws eks describe-addon --cluster-name \(cluster) --addon-name \(addon) --query addon.status)" = '"ACTIVE"' ]
          """), timeout: 900, interval: 5)
      let script = renderScript(.eksAddAddon(cluster: cluster, addon: addon, awsCLI: awsCLI))
      return [.run(titled: "add \(addon)", script), .wait(active)]
    }
  }

  /// The instructions that create the EBS storage classes.
  ///
  /// The classes have the same names as at the primary site, so claims work unchanged. An existing class is kept,
  /// because its provisioner and parameters are immutable.
  var storageClasses: [Instruction] {
    let names = target.target.storageClasses
    return names.map { name in
      let marks: ManifestValue = ["storageclass.kubernetes.io/is-default-class": "true"]
      let object: ManifestValue = [
        "apiVersion": "storage.k8s.io/v1", "kind": "StorageClass",
        "metadata": ["name": .text(name), "annotations": name == names.first ? marks : .absent],
        "provisioner": "ebs.csi.aws.com", "volumeBindingMode": "WaitForFirstConsumer",
        "allowVolumeExpansion": true, "parameters": ["type": "gp3", "encrypted": "true"],
      ]
      let script = renderScript(
        """
        \(target.api.kubectl)
        found=$(helix_kubectl get storageclass \(shellQuoted(name)) --ignore-not-found -o name </dev/null)
        [ -n "$found" ] || helix_kubectl create -f -
        """)
      return .feed(
        StdinScript("create StorageClass \(name)", script: script, input: TemplateText(object.json))
      )
    }
  }

  func manifests(inventory: String) -> [Instruction] {
    let program =
      (try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe"))
      ?? "helix-infra"
    return target.target.manifests.map { path in
      .run(
        titled: "apply \(path)",
        Self.manifestScript(path, program: program, inventory: inventory, target.api))
    }
  }

  /// Returns the script that applies manifests with paused backup locations and labeled LoadBalancer Services.
  static func manifestScript(
    _ path: String, program: String, inventory: String, _ api: KubernetesAPI
  ) -> String {
    let resumed: ManifestValue = ["spec": ["accessMode": "ReadWrite"]]
    let annotations: ManifestValue = [PausableObject.annotation: .text(resumed.json)]
    let location: ManifestValue = [
      "metadata": ["annotations": annotations], "spec": ["accessMode": "ReadOnly"],
    ]
    let balancer: ManifestValue = ["metadata": ["labels": [EKSLoadBalancers.label: "true"]]]
    return renderScript(
      .eksApplyManifests(
        path: path, program: program, inventory: inventory, locationPatch: location.json,
        balancerPatch: balancer.json, kubectl: api.kubectl))
  }
}
