import HelixCluster
import HelixModel
import HelixPlan
import HelixRollout
import HelixSpec

/// Image archives of the k3s version, for clusters without a registry.
///
/// Changing an archive causes no restart. k3s imports the archives at startup, and newer k3s versions also import them
/// while running (k3s pkg/agent/containerd/watcher.go).
struct K3sImages: ServicePart {
  static let kind = "k3s-images"
  let node: K3sNode

  var dependencies: [Dependency] { dependencies(on: node.prerequisites) }

  var ownFacts: [FactQuery] {
    [FactQuery(MachineFacts.fact, on: node.host), FactQuery(archivesFact, on: node.host)]
  }

  private var archivesFact: Fact<InstalledImages> {
    InstalledImages.fact(in: node.dataDirectory, more: node.cluster.images ?? [])
  }

  func artifacts(_ facts: inout FactReader) -> [ArtifactReference] {
    guard let external = try? ExternalBinary.read(node, &facts), external.installed != nil else {
      return archives(&facts)
    }
    // Another tool upgrades the nodes one by one, and each needs the images of its own version.
    return external.binary.startingVersion.map { archives(of: $0, &facts) } ?? []
  }

  /// Returns the archives of a version, by default the version that this run installs.
  func archives(of version: K3sVersion? = nil, _ facts: inout FactReader) -> [ArtifactReference] {
    guard let more = node.cluster.images,
      let machine = try? facts.read(MachineFacts.fact, on: node.host).architecture,
      let round = try? UpgradeRound.read(node, &facts)
    else { return [] }
    return ArtifactReference.images(version ?? round.target, machine: machine, more: more)
  }

  func comparePartUncached(_ facts: inout FactReader) throws(Diagnostic) -> PartOutcome {
    let installed = try facts.read(archivesFact, on: node.host)
    var installs: [ArtifactInstall] = []
    for artifact in artifacts(&facts) {
      guard let sha256 = facts.observation.checksums[artifact] else {
        return PartOutcome(.refused(node.unknownChecksum(artifact)))
      }
      guard installed.checksums[artifact.file] != sha256 else { continue }
      installs.append(
        ArtifactInstall(
          artifact: artifact, sha256: sha256, path: "\(node.dataDirectory.images)/\(artifact.file)",
          mode: "0644"))
    }
    guard !installs.isEmpty else {
      return PartOutcome(.unchanged(reason: "all image archives are present"))
    }
    return try node.compareInCluster(&facts) { (_, _) throws(Diagnostic) in
      PartOutcome(.change(self.installChange(installs, installed)))
    }
  }

  private func installChange(
    _ installs: [ArtifactInstall], _ installed: InstalledImages
  ) -> ResourceChange {
    let fields = installs.map { install in
      FieldChange(
        install.artifact.file,
        before: installed.checksums[install.artifact.file].map(abbreviatedHash),
        after: abbreviatedHash(install.sha256)
      ).markedAsGenerated
    }
    return ResourceChange(
      fields.allSatisfy { $0.before == nil } ? .create : .update, fields: fields,
      reason: "image archives for \(installs[0].artifact.release) are missing or differ",
      needsRestart: false,
      steps: [
        step(
          "write", "install image archives on \(node.host)", on: node.host,
          [.run(script: "mkdir -p \(node.dataDirectory.images)")] + installs.map { .install($0) },
          timeout: 3600)
      ])
  }
}

/// The checksums of the image archives on a host, by file name.
struct InstalledImages: Sendable, Hashable {
  var checksums: [String: String]

  /// Returns a fact that checksums the k3s air-gap archives and the archives named in `more`.
  ///
  /// Any other archives are skipped, because they may be large.
  static func fact(in data: K3sDataDirectory, more: [String]) -> Fact<InstalledImages> {
    let others = more.map { " " + shellQuoted("\(data.images)/\($0)") }.joined()
    return Fact<InstalledImages>(
      "k3s-images",
      command: """
        \(ScriptLibrary.checksums)
        for helix_file in \(data.images)/k3s-airgap-images-*.tar.zst\(others); do
          [ ! -f "$helix_file" ] ||
            printf 'sum %s %s\\n' "$(sha256sum <"$helix_file" | cut -c1-64)" "${helix_file##*/}"
        done
        echo end
        """,
      parse: parse,
      summary: {
        $0.checksums.sorted { $0.key < $1.key }.map { "\($0) \(abbreviatedHash($1))" }.joined(
          separator: ", ")
      })
  }

  @Sendable
  private static func parse(_ answer: FactAnswer) throws(Diagnostic) -> InstalledImages {
    let lines = FactLines(answer.output)
    guard lines.has("end") else {
      throw Diagnostic("cannot read the image archives", reason: "the output is incomplete")
    }
    var sums: [String: String] = [:]
    for line in lines.all("sum") {
      let cells = line.split(separator: " ", maxSplits: 1).map(String.init)
      if cells.count == 2 { sums[cells[1]] = cells[0] }
    }
    return InstalledImages(checksums: sums)
  }
}
