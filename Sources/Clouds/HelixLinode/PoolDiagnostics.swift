import HelixCluster
import HelixK3s
import HelixLinodeAPI
import HelixModel
import HelixPlan
import HelixSpec

extension LinodePool {
  static func nodeListUnavailable(of cluster: K3sCluster) -> Diagnostic {
    Diagnostic(
      "no server of cluster \(cluster.name) is responding",
      reason: "without the node list, helix-infra cannot determine which instances have joined",
      remedy: "start the servers, then run \(.resume)"
    )
  }

  func wrongAccountError(_ nodes: [String]) -> Diagnostic {
    Diagnostic(
      "Linode lists no instances for these nodes: \(nodes.joined(separator: ", "))",
      reason: "the nodes are running, so the API token probably belongs to another account",
      remedy:
        "set secret \"\(spec.token.value.rawValue)\" to a token of the account that owns the instances",
      at: spec.token.location)
  }

  /// Returns a warning if a `node-label` item contains a comma and the pool already has machines.
  ///
  /// Version 0.1 created machines without splitting the item into separate labels. The template digest does not
  /// show this, and a machine's config cannot be read or corrected.
  func commaInLabelWarning(_ template: PoolTemplate, _ machines: [LinodeMachine])
    -> Diagnostic?
  {
    let labels = template.script.unsplitSettings["node-label"]?.texts ?? []
    guard labels.contains(where: { $0.contains(",") }),
      machines.contains(where: { $0.template == template.digest })
    else { return nil }
    return Diagnostic(
      "a node-label of pool \(name) has a comma",
      reason: "a machine that version 0.1 created starts no pod network after a reboot",
      remedy: "write one label per item in cluster.yaml; the next apply then replaces the machines,"
        + " which deletes their local volumes, so move that data first",
      at: pool.name.location, severity: .warning)
  }

  /// Returns the reasons why new machines may not work as nodes.
  func joinWarnings(_ template: PoolTemplate, on server: HostName, _ facts: FactReader)
    throws(Diagnostic) -> [Diagnostic]
  {
    [
      privateAddressWarning(template.script), try secretUserDataWarning(facts.fingerprints),
      nativeRoutingWarning(facts.observation, on: server), secretFilesWarning, template.warning,
    ].compactMap(\.self)
  }

  /// Returns a warning if the user data is a secret that cloud-init would ignore; files are checked with the inventory.
  private func secretUserDataWarning(_ fingerprints: any Fingerprinter) throws(Diagnostic)
    -> Diagnostic?
  {
    guard let userData = pool.userData, let secret = userData.value.secrets.first else {
      return nil
    }
    for prefix in LinodeSpec.userDataPrefixes {
      if try fingerprints.fingerprint(of: secret, after: prefix) != nil { return nil }
    }
    return Diagnostic(
      "secret \"\(secret.rawValue)\" is not valid cloud-init user data",
      reason: "cloud-init detects the format from the first line, and ignores other text",
      remedy: "start a script with #!/bin/sh, or a cloud-config file with #cloud-config",
      at: userData.location, severity: .warning)
  }

  private var secretFilesWarning: Diagnostic? {
    let paths = cluster.files(of: .agent).filter(\.isSecret).map(\.path)
    guard !paths.isEmpty else { return nil }
    return Diagnostic(
      "the machines of pool \(name) do not get secret files: \(paths.joined(separator: ", "))",
      reason:
        "a machine receives its files in user data, which its unprivileged processes can read",
      remedy: "if the machines need these files, fetch them in the pool's user-data script",
      at: pool.name.location, severity: .warning)
  }

  func poweredOffWarning(_ machines: [LinodeMachine]) -> Diagnostic? {
    let names = machines.filter { $0.pool == name && $0.isPoweredOff }.map(\.name).sorted()
    guard !names.isEmpty else { return nil }
    return Diagnostic(
      "instances of pool \(name) are powered off, and still billed: \(names.joined(separator: ", "))",
      reason: "the autoscaler keeps them, because their disks may have the only copy of a volume",
      remedy:
        "in Linode Cloud Manager, power on those that have a node; copy the data of the others, then delete them",
      at: pool.name.location, severity: .warning)
  }

  func otherClusterWarning(_ machines: [LinodeMachine]) -> Diagnostic {
    Diagnostic(
      "Linode instances belong to another cluster that is also named \(cluster.name): "
        + machines.map(\.name).joined(separator: ", "),
      reason: "they were created with a different cluster CA, and are still billed",
      remedy: "if that cluster no longer exists, delete them in Linode Cloud Manager",
      at: pool.name.location,
      severity: .warning)
  }
}
