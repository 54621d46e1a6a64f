import HelixCluster
import HelixK3s
import HelixKubernetes
import HelixLinodeAPI
package import HelixModel
package import HelixPlan
import HelixSpec

/// Installs the `helix-autoscaler` service on a server.
///
/// The service creates and deletes pool machines on behalf of cluster-autoscaler. It reads its configuration files with
/// `PoolConfiguration` in HelixLinodeAPI.
package struct AutoscalerService: Resource {
  package static let kind = "autoscaler"
  /// The address on which the service listens.
  package static let address = "127.0.0.1:8086"
  static let directory = "/etc/helix-infra/autoscaler"
  static let tokenPath = "\(directory)/token"
  static let binary = "/usr/local/bin/helix-autoscaler"
  static let unit = "helix-autoscaler.service"
  private static let socket = "helix-autoscaler.socket"

  let host: HostName
  var pools: [LinodePool]
  let token: SecretName
  /// The builds of `helix-autoscaler`; without any, the server keeps its binary.
  let programs: [LocalProgram]
  let prerequisites: [ResourceAddress]

  package var address: ResourceAddress { ResourceAddress(host: host, kind: Self.kind) }
  private var fact: Fact<InstalledAutoscaler> {
    InstalledAutoscaler.fact(
      files: ["pools.json", "cluster", "token"].map { "\(Self.directory)/\($0)" }
        + pools.map { userDataPath($0.pool) } + Self.units.map(\.path))
  }
  package var dependencies: [Dependency] { Dependency.on(prerequisites) }
  package var requiredFacts: [FactQuery] {
    pools.flatMap(\.requiredFacts) + [FactQuery(fact, on: host)]
  }

  package func artifacts(_ facts: inout FactReader) -> [ArtifactReference] {
    pools.first?.artifacts(&facts) ?? []
  }

  package func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    if let failure = facts.observation.unreachableReason(of: .linode) { return .deferred(failure) }
    let installed = try facts.read(fact, on: host)
    let program = programs.first { $0.architecture == installed.architecture } ?? programs.first
    var writes: [FileWrite] = []
    for file in try fileWrites(&facts) {
      let fingerprint = try facts.fingerprints.fingerprint(of: file.content)
      guard fingerprint == nil || installed.files[file.path] != fingerprint else { continue }
      writes.append(file)
    }
    let newBinary: LocalProgram? = program?.sha256 == installed.binaryChecksum ? nil : program
    if let newBinary, let error = incompatibility(of: newBinary, with: installed) {
      return .refused(error)
    }
    guard !writes.isEmpty || newBinary != nil || !installed.isActive else {
      return .unchanged(reason: "running with the current pool configuration")
    }
    let fields =
      [newBinary].compactMap(\.self).map { program in
        FieldChange(
          Self.binary, before: installed.binaryChecksum.map(abbreviatedHash),
          after: abbreviatedHash(program.sha256)
        ).markedAsGenerated
      }
      + writes.map { file in
        FieldChange(
          file.path, before: installed.files[file.path].map { _ in "old content" },
          after: "written anew")
      }
    return .change(
      ResourceChange(
        installed.binaryChecksum == nil ? .create : .update, fields: fields,
        reason: installed.isActive ? "files have changed" : "service is not running",
        warnings: installed.lacksLibcurl ? [libcurlWarning] : [],
        steps: [
          step(
            "install", "install and start helix-autoscaler on \(host)", on: host,
            (newBinary.map(upload) ?? []) + writes.map { .write($0) } + [
              startInstruction, waitUntilHealthy,
            ], timeout: 600)
        ]))
  }

  /// Returns the instructions that install a program if it can run, before the token is written.
  private func upload(_ program: LocalProgram) -> [Instruction] {
    let new = "\(Self.binary).new"
    return [
      .upload(FileUpload(localPath: program.path, path: new, sha256: program.sha256)),
      .run(script: "chmod 755 \(new) && \(new) --help >/dev/null && mv -f \(new) \(Self.binary)"),
    ]
  }

  private func incompatibility(of program: LocalProgram, with server: InstalledAutoscaler)
    -> Diagnostic?
  {
    guard let built = program.architecture, let machine = server.architecture else { return nil }
    let reason: String
    if built != machine {
      reason = "it is built for \(built), and the server is \(machine)"
    } else if let needed = program.glibcMinor, let found = server.glibcMinor, found < needed {
      reason = "it requires glibc 2.\(needed), and the server has 2.\(found)"
    } else {
      return nil
    }
    return Diagnostic(
      "\(program.path) cannot run on \(host)", reason: reason,
      remedy: "build helix-autoscaler on a machine like the server, and put it next to helix-infra"
        + " as helix-autoscaler-\(machine)", at: .resource(address))
  }

  /// The warning for a missing library, which an earlier task of the run may still install.
  private var libcurlWarning: Diagnostic {
    Diagnostic(
      "\(host) has no libcurl", reason: "helix-autoscaler does not start without it",
      remedy: "install the package libcurl4 or libcurl", at: .resource(address), severity: .warning)
  }

  private var startInstruction: Instruction {
    .run(
      script: """
        set -e
        systemctl daemon-reload
        systemctl enable --quiet \(Self.socket) \(Self.unit)
        # The unit of an early build of version 0.1 listens on the port of the socket.
        systemctl stop \(Self.unit) 2>/dev/null
        systemctl start \(Self.socket) \(Self.unit)
        """)
  }

  private var waitUntilHealthy: Instruction {
    .wait(
      Wait(
        "helix-autoscaler is healthy",
        script: renderScript(
          """
          \(ScriptLibrary.http)
          helix_http 127.0.0.1 8087 /healthz || {
            journalctl -u \(Self.unit) -n 5 --no-pager -o cat
            exit 1
          }
          """), timeout: 30))
  }
}

// MARK: - Files

extension AutoscalerService {
  private func userDataPath(_ pool: LinodeSpec.Pool) -> String {
    "\(Self.directory)/\(pool.name.value).user-data"
  }

  private func fileWrites(_ facts: inout FactReader) throws(Diagnostic) -> [FileWrite] {
    var configured: [ManifestValue] = []
    var userData: [FileWrite] = []
    for pool in pools {
      var template = try pool.template(&facts)
      configured.append(pool.configuration(template))
      template.script.token = TemplateText(UserData.joinTokenPlaceholder)
      userData.append(privateFile(userDataPath(pool.pool), template.script.userData(of: pool.pool)))
    }
    let ca = try ClusterState.read(pools[0].api.cluster, for: .apply, &facts).identity
    let location = pools[0].pool.name.location
    let json = JSONText.write(
      ManifestValue.fields([("pools", .list(configured))]).node(at: location))
    return [
      privateFile("\(Self.directory)/pools.json", TemplateText(json + "\n")),
      privateFile(
        "\(Self.directory)/cluster",
        ca.map { "\($0)\n" } ?? "\(learned: JoinPoint.Identity.name)\n"),
      privateFile(Self.tokenPath, "\(secret: token)\n"),
    ] + userData + Self.units
  }

  private func privateFile(_ path: String, _ content: TemplateText) -> FileWrite {
    FileWrite(path: path, content: content, mode: "0600")
  }

  /// The script that uninstalls the service.
  ///
  /// If the Kubernetes API is reachable, the script deletes cluster-autoscaler first.
  fileprivate static let removalScript = renderScript(
    """
    # remove helix-autoscaler, and cluster-autoscaler with it
    \(ScriptLibrary.kubectl)
    if helix_served; then
      helix_kubectl -n kube-system delete --ignore-not-found deployment/\(PoolAutoscaler.name) \\
        configmap/\(PoolAutoscaler.configMap) serviceaccount/\(PoolAutoscaler.name) \\
        secret/\(AutoscalerCertificate.name) || exit
    fi
    systemctl disable --quiet --now \(socket) \(unit) 2>/dev/null || :
    rm -rf \(directory) \(binary) \(units.map(\.path).joined(separator: " "))
    systemctl daemon-reload
    """)

  /// The socket and service units.
  ///
  /// systemd holds the socket, so requests wait while the service restarts. This is needed because cluster-autoscaler
  /// 1.29 exits if a connection is refused during a node drain.
  private static let units = [
    FileWrite(
      path: "/etc/systemd/system/\(socket)",
      content: """
        # \(GeneratedFile.marker)
        [Unit]
        Description=Linode pools for cluster-autoscaler

        [Socket]
        ListenStream=\(address)

        [Install]
        WantedBy=sockets.target

        """),
    FileWrite(
      path: "/etc/systemd/system/\(unit)",
      content: """
        # \(GeneratedFile.marker)
        [Unit]
        Description=Linode pools for cluster-autoscaler
        Wants=network-online.target
        After=network-online.target k3s.service

        [Service]
        EnvironmentFile=-/etc/default/%N
        Environment=PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
        ExecStart=\(binary) --config \(directory) --address \(address)
        Restart=always
        RestartSec=5s

        [Install]
        WantedBy=multi-user.target

        """),
  ]
}

extension LinodePool {
  /// Returns the pool's entry in `pools.json`.
  fileprivate func configuration(_ template: PoolTemplate) -> ManifestValue {
    let machine = template.machine
    let settings = template.script.settings
    let labels = settings.words(of: "node-label").map { label -> (String, ManifestValue) in
      let halves = label.split(separator: "=", maxSplits: 1).map(String.init)
      return (halves[0], .text(halves.count > 1 ? halves[1] : ""))
    }
    return [
      "minimum": .number(pool.minimum), "maximum": .number(pool.maximum),
      "labels": .fields(labels),
      "taints": .list(settings.words(of: "node-taint").map { .text($0) }),
      "reservedMemory": .number(template.reservedMemory),
      "template": [
        "pool": .text(machine.pool), "cluster": .text(machine.cluster),
        "region": .text(machine.region), "type": .text(machine.type),
        "image": .text(machine.image), "firewall": .text(machine.firewall),
        "authorizedKeys": .list(machine.authorizedKeys.map { .text($0) }),
        "digest": .text(machine.digest),
      ],
    ]
  }
}

/// Removes `helix-autoscaler` from a server when no pool uses autoscaling.
struct AutoscalerRemoval: Resource {
  let host: HostName

  var address: ResourceAddress {
    ResourceAddress(host: host, kind: AutoscalerService.kind)
  }
  var requiredFacts: [FactQuery] { [FactQuery(InstalledAutoscaler.presenceFact, on: host)] }

  func compare(_ facts: inout FactReader) throws(Diagnostic) -> ComparisonOutcome {
    let installed = try facts.read(InstalledAutoscaler.presenceFact, on: host)
    guard installed.binaryChecksum != nil || !installed.files.isEmpty else {
      return .unchanged(reason: "not installed")
    }
    return .change(
      ResourceChange(
        .delete, fields: [FieldChange("helix-autoscaler", before: "installed")],
        reason: "no node pool uses autoscaling",
        steps: [
          step(
            "remove", "remove the autoscaler on \(host)", on: host,
            run: AutoscalerService.removalScript)
        ]))
  }
}
