internal import HelixAge
package import HelixModel
internal import HelixSOPS

/// Reads an inventory's secrets from all sources.
///
/// The sources are SOPS files, ansible-vault data, a directory of plaintext files, and the age key file. Values are
/// cached, so a run uses the same value everywhere.
package final class CombinedSecretStore: SecretStore {
  private let folder: FolderSecretStore
  /// Files whose top-level keys are the names of secrets.
  private let files: [String]
  private let sopsSecrets: SOPSSecrets
  private let vaultedValues: (any SecretStore)?
  private let identities: ClusterAgeIdentities

  package init(
    folder: FolderSecretStore, files: [String], sopsSecrets: SOPSSecrets,
    vaultedValues: (any SecretStore)? = nil, identities: ClusterAgeIdentities
  ) {
    self.folder = folder
    self.files = files
    self.sopsSecrets = sopsSecrets
    self.vaultedValues = vaultedValues
    self.identities = identities
  }

  package func value(of name: SecretName) throws(Diagnostic) -> SecretValue {
    if name.splitAtLastCoding != nil { return try fill("\(secret: name)").value }
    if name == .ageIdentities { return try identities.text() }
    if name.isVaulted, let vaultedValues {
      do {
        return try vaultedValues.value(of: name)
      } catch {
        throw Diagnostics(of: error).all[0]
      }
    }
    if let place = SOPSSecrets.SecretLocation(name) { return try sopsSecrets.value(at: place) }
    return try lookUp(name)
  }

  /// Looks up a name among the top-level keys of the encrypted files and in the secrets directory.
  private func lookUp(_ name: SecretName) throws(Diagnostic) -> SecretValue {
    var found: [(file: String, value: SecretValue)] = []
    for file in files {
      let place = secretLocation(of: name, in: file)
      if let value = try sopsSecrets.valueIfPresent(at: place) { found.append((file, value)) }
    }
    let isInFolder = try folder.names().contains(name)
    let places = found.map(\.file) + (isInFolder ? ["\(folder.folder)/\(name.rawValue)"] : [])
    guard places.count < 2 else { throw duplicateError(name, places) }
    if let value = found.first?.value { return value }
    guard isInFolder || files.isEmpty else { throw notFoundError(name) }
    return try folder.value(of: name)
  }

  package func isMissing(_ name: SecretName) -> Bool {
    do throws(Diagnostic) {
      for file in files
      where try sopsSecrets.valueIfPresent(at: secretLocation(of: name, in: file)) != nil {
        return false
      }
      return try !folder.names().contains(name)
    } catch {
      return false
    }
  }

  /// The names of all secrets, whether or not the inventory uses them; unreadable sources are skipped.
  package var names: [SecretName] {
    let keys = files.flatMap(sopsSecrets.topLevelKeys).map { SecretName($0) }
    return ((try? folder.names()) ?? []) + keys
  }

  private func secretLocation(of name: SecretName, in file: String) -> SOPSSecrets.SecretLocation {
    SOPSSecrets.SecretLocation(file: file, document: 0, steps: [.key(name.rawValue)])
  }

  private func duplicateError(_ name: SecretName, _ places: [String]) -> Diagnostic {
    Diagnostic(
      "the secret \"\(name.rawValue)\" is defined in two places",
      reason: "it is in \(places.joined(separator: " and ")), so its value is ambiguous",
      remedy: "remove one of the definitions")
  }

  private func notFoundError(_ name: SecretName) -> Diagnostic {
    let file = files.first ?? ""
    let known =
      ((try? folder.names()) ?? []).map(\.rawValue) + files.flatMap(sopsSecrets.topLevelKeys)
    let guess: Remedy? = nearestName(to: name.rawValue, among: known)
      .map { "did you mean \"\($0)\"? otherwise, " }
    return Diagnostic(
      "no secret named \"\(name.rawValue)\"",
      reason: "it is not a key of \(files.joined(separator: " or ")), and there is no such file in"
        + " \(folder.folder)/",
      remedy: (guess ?? "") + FolderSecretStore.recoveryAdvice + .edit(file))
  }
}
