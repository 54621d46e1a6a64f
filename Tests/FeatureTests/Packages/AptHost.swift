import Foundation
import HelixModel
import HelixPlan
import HelixSpec
import TestSupport
import Testing

@testable import HelixHost

/// A host with the real apt and dpkg, whose configuration, state and repository are in a scratch directory.
struct AptHost {
  let files: RelocatedHost

  /// `publish NAME VERSION [FIELD]` adds an empty package with one configuration file to the repository.
  private static let publish = #"""
    #!/bin/sh
    set -e
    tree=build/$1-$2 file=$1_$2.deb
    mkdir -p "$tree/DEBIAN" && chmod 755 "$tree/DEBIAN"
    printf 'Package: %s\nVersion: %s\nArchitecture: all\nMaintainer: test <test@example.org>\nDescription: test\n%s\n' \
      "$1" "$2" "${3:-Section: misc}" >"$tree/DEBIAN/control"
    echo "$1" >"$tree/$1.conf"
    echo "/$1.conf" >"$tree/DEBIAN/conffiles"
    dpkg-deb -Znone --root-owner-group --build "$tree" "repository/$file" >/dev/null
    cd repository
    dpkg-deb --field "$file" >>Packages
    printf 'Filename: ./%s\nSize: %s\nSHA256: %s\n\n' "$file" "$(wc -c <"$file")" \
      "$(sha256sum <"$file" | cut -c1-64)" >>Packages
    """#

  private static let setUp = #"""
    mkdir -p etc/apt/apt.conf.d etc/apt/preferences.d etc/apt/sources.list.d repository var/log/apt \
      var/lib/apt/lists/partial var/lib/apt/periodic var/cache/apt/archives/partial var/lib/dpkg/updates
    : >var/lib/dpkg/status
    echo "deb [trusted=yes] copy:$PWD/repository ./" >etc/apt/sources.list
    cat >apt.conf <<END
    Dir "$PWD/";
    Dir::State::status "$PWD/var/lib/dpkg/status";
    Dir::Bin::dpkg "$PWD/bin/dpkg";
    APT::Sandbox::User "$(id -un)";
    Dpkg::Use-Pty "false";
    END
    cat >bin/dpkg <<END
    #!/bin/sh
    echo "\$DEBIAN_FRONTEND \$NEEDRESTART_SUSPEND \$*" >>$PWD/dpkg-calls
    exec $(command -v dpkg) --root=$PWD --log=$PWD/dpkg.log --force-not-root,bad-path,unsafe-io "\$@"
    END
    chmod +x bin/dpkg
    """#

  /// Creates a host, and runs a script that publishes and installs its packages.
  init(_ script: String) throws {
    files = try RelocatedHost()
    try files.root.program(Self.publish, "bin/publish")
    try shell(Self.setUp)
    try shell(script)
  }

  func run(_ script: String) throws -> ProcessResult {
    try files.run(
      """
      export APT_CONFIG="$PWD/apt.conf" DPKG_ADMINDIR="$PWD/var/lib/dpkg"
      unset http_proxy https_proxy
      \(script)
      """)
  }

  /// Runs a script that must succeed, and returns its output.
  @discardableResult
  func shell(_ script: String) throws -> String {
    let result = try run(script)
    try #require(result.status == 0, "\(result.all)")
    return result.output
  }

  /// The packages that dpkg knows, as `NAME=VERSION`, with the status unless it is `installed`.
  func packages() throws -> [String] {
    try shell(#"dpkg-query -W -f '${Package}=${Version} ${db:Status-Status}\n'"#)
      .split(separator: "\n").map { $0.replacingOccurrences(of: " installed", with: "") }
  }

  func answer(_ request: FactRequest) throws -> FactAnswer {
    let result = try run("set +eu\n\(request.command)")
    return FactAnswer(status: Int(result.status), output: result.output)
  }

  /// Plans consecutive `apt` tasks.
  func plan(_ tasks: [[String: Value]]) throws -> Plan {
    var declared = TaskDeclarations()
    let resources = try tasks.compactMap { declared.withEarlierTasks(Self.task($0)) }
      .map { try NativeModules.resource(for: $0) }
    let desired = DesiredState(stages: [
      Stage(title: "play", items: resources.map { Stage.Item(resources: [$0]) })
    ])
    var answers: [FactID: FactAnswer] = [:]
    for request in desired.requiredFacts[HostCase.host] ?? [] {
      answers[request.id] = try answer(request)
    }
    return try Planner.plan(
      desired, observation: Observation(hosts: [HostCase.host: .answered(answers)]),
      fingerprints: TrueDigests())
  }

  static func task(_ arguments: [String: Value]) -> TaskCall {
    let here = SourceLocation(file: "site.yaml", line: 1, column: 1)
    let entries = arguments.sorted { $0.key < $1.key }.map {
      Mapping.Entry(key: $0.key, keyLocation: here, value: YAMLNode($0.value, at: here))
    }
    return demandOf("apt", Mapping(entries))
  }

  /// Returns the scripts of some steps as one, which stops at the first failure.
  static func script(of steps: [Step]) -> String {
    steps.flatMap(\.instructions).compactMap { instruction -> String? in
      switch instruction {
      case .run(let script): "(\n\(script)\n)"
      case .launch(let launch): "(\nset +eu\n\(launch.script)\n)"
      default: nil
      }
    }.joined(separator: "\n")
  }

  /// Applies tasks, expects that the next plan is empty, and returns the plan that was applied.
  @discardableResult
  func converge(_ tasks: [String: Value]...) throws -> Plan {
    let planned = try plan(tasks)
    try shell(Self.script(of: planned.graph.steps))
    #expect(try plan(tasks).changes.allSatisfy { $0.action == .none && $0.status == .planned })
    return planned
  }

  /// Holds a lock as apt does, until the file `release` exists or the host is deleted.
  func lock(_ path: String) throws -> RunningProcess {
    let program = """
      import fcntl, os, sys, time
      lock = open(sys.argv[1], "w")
      fcntl.lockf(lock, fcntl.LOCK_EX)
      open("held", "w").close()
      while os.path.exists("held") and not os.path.exists("release"): time.sleep(0.02)
      """
    let holder = try RunningProcess(
      "python3", ["-c", program, path], in: URL(filePath: files.root.path))
    try #require(waited { FileManager.default.fileExists(atPath: files.root.file("held")) })
    return holder
  }
}
