import Foundation
import HelixModel
import HelixPlan
import HelixSpec
@testable import ResourceTestSupport
import TestSupport
import Testing

extension ShellHost {
  /// `publish NAME VERSION [FIELD]` adds an empty package with one configuration file to the repository.
  private static let publishPackagesScript = #"""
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

  /// Returns a host that runs the real apt and dpkg, with all their files inside its temporary root directory.
  ///
  /// `script` publishes and installs the host's packages.
  static func withApt(_ script: String) throws -> ShellHost {
    var host = try withSystemd()
    host.prelude += """
      export APT_CONFIG="$ROOT/apt.conf" DPKG_ADMINDIR="$ROOT/var/lib/dpkg"
      unset http_proxy https_proxy
      """
    try host.root.program(publishPackagesScript, "bin/publish")
    try host.output(of: setUp)
    try host.output(of: script)
    return host
  }

  /// Returns the packages in the dpkg database as `NAME=VERSION`.
  ///
  /// Any status other than `installed` is appended.
  func packages() throws -> [String] {
    try output(of: #"dpkg-query -W -f '${Package}=${Version} ${db:Status-Status}\n'"#)
      .split(separator: "\n").map { $0.replacingOccurrences(of: " installed", with: "") }
  }

  /// Leaves version 1 of a package unpacked and an entry in dpkg's journal, as a power cut does.
  func interruptInstallation(of name: String) throws {
    try output(
      of: "dpkg --unpack repository/\(name)_1.deb; cp var/lib/dpkg/status var/lib/dpkg/updates/0001"
    )
    try #require(try apply("apt-get -y install \(name)").all.contains("dpkg was interrupted"))
  }

  /// Plans consecutive `apt` tasks.
  func plan(apt tasks: [[String: Value]]) throws -> Plan {
    try plan(calls: tasks.map { TaskCall("apt", values: $0) })
  }

  /// Applies tasks, expects that the next plan is empty, and returns the plan that was applied.
  @discardableResult
  func converge(_ tasks: [String: Value]...) throws -> Plan {
    let planned = try plan(apt: tasks)
    try output(of: combinedScript(of: planned.graph.steps))
    #expect(try plan(apt: tasks).changes.allSatisfy { $0.action == .none && $0.status == .planned })
    return planned
  }

  /// Starts a process that holds an apt lock until the file `release` is created or the host is deleted.
  func lock(_ path: String) throws -> RunningProcess {
    let program = """
      import fcntl, os, sys, time
      lock = open(sys.argv[1], "w")
      fcntl.lockf(lock, fcntl.LOCK_EX)
      open("held", "w").close()
      while os.path.exists("held") and not os.path.exists("release"): time.sleep(0.02)
      """
    let holder = try RunningProcess(
      "python3", ["-c", program, path], in: URL(filePath: root.path))
    try #require(pollBlocking { FileManager.default.fileExists(atPath: root.file("held")) })
    return holder
  }
}

/// Returns the scripts of the steps as one script, which stops at the first failure.
func combinedScript(of steps: [Step]) -> String {
  steps.flatMap(\.instructions).compactMap { instruction -> String? in
    switch instruction {
    case .run(let script): "(\n\(script)\n)"
    case .launch(let launch): "(\nset +eu\n\(launch.script)\n)"
    default: nil
    }
  }.joined(separator: "\n")
}
