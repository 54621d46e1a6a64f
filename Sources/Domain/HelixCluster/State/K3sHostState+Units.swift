import HelixModel
import HelixSpec

extension K3sHostState {
  /// Returns an error if a host has two k3s services, or runs its server under a non-standard unit name.
  func unsupportedUnitError(of member: K3sCluster.Member, _ role: K3sNodeRole) -> Diagnostic? {
    let name = unit(role).name
    if let second = duplicateServices.first {
      return Diagnostic(
        "\(member.host) has more than one k3s service",
        reason: "\(second).service is also running or enabled, and both would use the same ports",
        remedy:
          "disable the one that you do not use; to list them:"
          + " \(.asRoot(#"systemctl list-units --all "k3s*""#, on: member.host))",
        at: member.place)
    }
    guard role == .server, name != role.service else { return nil }
    return Diagnostic(
      "the server on \(member.host) runs in \(name).service, which is not supported",
      reason: "helix-infra expects a server in \(role.service).service",
      remedy: "on one server at a time: stop and disable the unit, rename its file and its"
        + " drop-in directory, then start it under the new name:"
        + " \(.asRoot("systemctl daemon-reload && systemctl enable --now \(role.service)", on: member.host))",
      at: member.place)
  }
}
