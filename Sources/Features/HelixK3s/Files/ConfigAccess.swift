import HelixCluster
import HelixModel
import HelixPlan
import HelixSpec

/// The mode and owner that config.yaml should have.
///
/// On a node, `kubectl` is the k3s binary and reads config.yaml. If the file is unreadable, versions up to v1.29.10
/// exit and later versions print a warning (k3s pkg/configfilearg/defaultparser.go, `MustFindString`).
struct ConfigAccess: CustomStringConvertible {
  private var mode: String = "600"
  /// The kubeconfig's group, or nil if the kubeconfig is private or world-readable.
  private var group: String?
  /// The installed mode and owner, if they are preserved.
  private var preservedAccess: InstalledConfigAccess?
  private(set) var warning: Diagnostic?

  /// Chooses the mode and owner for a config.yaml with the `wanted` settings.
  init(_ node: K3sNode, _ config: InstalledConfig, _ unit: InstalledUnit, wanted: K3sSettings) {
    let effective = EffectiveSettings(config, unit, node.role) ?? EffectiveSettings(unit, node.role)
    self.init(like: effective.migrated(to: wanted).all)
    if unit.isAdopted, let installed = config.access {
      // helix-infra sets only these modes. Preserve any other mode, because the user or another tool chose it.
      let derived = ["600", Self(like: effective.all).mode]
      if installed.hasPreservedModeHeader || !effective.usesTokenFile
        || !derived.contains(installed.mode)
      {
        (mode, group, preservedAccess) = (installed.mode, nil, installed)
      }
    }
    let keys = isPrivate ? [] : wanted.hidingCredentials.keysWithSecrets
    guard !keys.isEmpty else { return }
    (mode, group, preservedAccess) = ("600", nil, nil)
    warning = Diagnostic(
      "only root can read \(K3sPaths.config), because it has a credential in \(keys.joined(separator: ", "))",
      reason:
        "the kubectl command of k3s reads that file, so for other users it fails or prints warnings",
      remedy:
        "use sudo or a separate kubectl binary; or keep the credential elsewhere, for example with"
        + " etcd-s3-config-secret or vpn-auth-file",
      at: node.location, severity: .warning)
  }

  /// Grants read access to the users who can read the kubeconfig (k3s pkg/server/server.go, `writeKubeConfig`).
  private init(like settings: K3sSettings) {
    let text = settings["write-kubeconfig-mode"]?.joinedText ?? ""
    // Ignore an octal mode that YAML has converted to decimal. The user did not intend the resulting value.
    guard K3sFlags.mode(convertedTo: text) == nil, let bits = Int(text, radix: 8) else { return }
    if bits & 0o004 != 0 {
      mode = "644"
    } else if bits & 0o040 != 0 {
      mode = "640"
      group = settings["write-kubeconfig-group"]?.joinedText ?? "root"
    }
  }

  var isPrivate: Bool { description == "600 root" }

  var description: String {
    preservedAccess?.description ?? "\(mode) root\(group.map { ":\($0)" } ?? "")"
  }

  func matches(_ installed: InstalledConfigAccess) -> Bool {
    guard preservedAccess == nil else { return true }
    // Require the group only if the kubeconfig has it too. Otherwise, assume that the group does not exist.
    let lacksGroup = group.map {
      !installed.group.contains($0) && installed.kubeconfigGroup.contains($0)
    }
    return installed.mode == mode && installed.owner == "root" && lacksGroup != true
  }

  func file(_ settings: K3sSettings) -> StartupFile {
    .text(
      FileWrite(
        path: K3sPaths.config, content: content(settings),
        mode: mode.zeroPadded(to: 4),
        owner: preservedAccess?.ownerID ?? "root", group: preservedAccess?.group.first ?? "root"))
  }

  func content(_ settings: K3sSettings) -> TemplateText {
    let header = TemplateText(
      preservedAccess == nil ? "" : "\(InstalledConfigAccess.preservedModeHeader)\n")
    return header.followed(by: settings.rendered)
  }

  /// Returns the instructions that write config.yaml.
  ///
  /// A nonexistent group is ignored, as it is in k3s.
  func write(_ settings: K3sSettings, _ placement: StartupFile.Placement) -> [Instruction] {
    let write = file(settings).instruction(placement)
    guard let group else { return [write] }
    return [
      write, .run(script: "chgrp -- \(shellQuoted(group)) \(placement.path(K3sPaths.config)) || :"),
    ]
  }
}
