// swift-tools-version: 6.2

import PackageDescription

/// Set by the scripts for the demo, the tests, the benchmarks and the fuzzer.
///
/// It adds their programs, and optimises `HelixModel`, whose text functions every test uses.
let isDevelopment = Context.environment["HELIX_DEVELOPMENT"] == "1"

/// Set by the scripts for installations, packages and benchmarks; a plain build has no unsafe flags.
let isRelease = Context.environment["HELIX_RELEASE"] == "1"

/// Returns the flags that override a module's optimisation level.
///
/// Optimisation takes most of the build time, so a release gives `-O` only to CPU-bound modules.
func optimisation(of name: String) -> [SwiftSetting] {
  let cpuBound = [
    "HelixAge", "HelixCluster", "HelixK3s", "HelixModel", "HelixPlan", "HelixSpec",
    "HelixTemplates", "HelixYAML",
  ]
  let networkBound = [
    "HelixAWS", "HelixAdoption", "HelixClusterRecord", "HelixFailover", "HelixK3sOps",
    "HelixLinode", "HelixLinodeAPI", "HelixOSUpdate", "HelixUpgradeController", "HelixVolumes",
  ]
  guard isRelease else {
    // `-Xfrontend` also overrides a level on the command line.
    return isDevelopment && name == "HelixModel" ? [.unsafeFlags(["-Xfrontend", "-O"])] : []
  }
  if cpuBound.contains(name) { return [] }
  return [.unsafeFlags([networkBound.contains(name) ? "-Onone" : "-Osize"])]
}

/// The settings of every target.
///
/// They show where a protocol value has a cost, keep a signature from exposing another module by accident, and run an
/// async function where its caller runs. `MemberImportVisibility` is off on purpose; see TextByScalars.swift.
///
/// Only scripts/test treats warnings and undeclared imports as errors. Users build from a clone, and a new compiler
/// warning must not break their installation.
let strict: [SwiftSetting] = [
  .enableUpcomingFeature("ExistentialAny"),
  .enableUpcomingFeature("InternalImportsByDefault"),
  .enableUpcomingFeature("NonisolatedNonsendingByDefault"),
]

let argumentParser: Target.Dependency = .product(
  name: "ArgumentParser", package: "swift-argument-parser")
let crypto: Target.Dependency = .product(name: "Crypto", package: "swift-crypto")
let cryptoExtras: Target.Dependency = .product(name: "CryptoExtras", package: "swift-crypto")
let logging: Target.Dependency = .product(name: "Logging", package: "swift-log")
let yams: Target.Dependency = .product(name: "Yams", package: "Yams")

/// A library in a layer of docs/design/architecture.md; its `Scripts` directory is embedded as `Script`s.
func module(
  _ name: String, in layer: String, _ dependencies: [Target.Dependency] = [],
  hasScripts: Bool = false
)
  -> Target
{
  .target(
    name: name, dependencies: dependencies, path: "Sources/\(layer)/\(name)",
    exclude: hasScripts ? ["Scripts"] : [], swiftSettings: strict + optimisation(of: name),
    plugins: hasScripts ? ["EmbedScripts"] : [])
}

/// Tests read their excluded directories from the source tree, so nothing is copied.
///
/// `swift test` also builds the executable. A dependency on it would recompile the tests whenever it is linked.
func tests(
  _ name: String, in directory: String, _ dependencies: [Target.Dependency] = [],
  exclude: [String] = []
) -> Target {
  .testTarget(
    name: name, dependencies: dependencies, path: "Tests/\(directory)/\(name)", exclude: exclude,
    swiftSettings: strict)
}

/// Code that tests share.
///
/// A plain build skips test targets, but a program can only link a library.
func testLibrary(_ name: String, _ dependencies: [Target.Dependency] = [], path: String) -> Target {
  isDevelopment
    ? .target(name: name, dependencies: dependencies, path: path, swiftSettings: strict)
    : .testTarget(name: name, dependencies: dependencies, path: path, swiftSettings: strict)
}

func program(
  _ name: String, _ dependencies: [Target.Dependency], path: String, exclude: [String] = [],
  plugins: [Target.PluginUsage] = []
) -> Target {
  .executableTarget(
    name: name, dependencies: dependencies, path: path, exclude: exclude, swiftSettings: strict,
    plugins: plugins)
}

let package = Package(
  name: "helix-infra",
  products: [
    .executable(name: "helix-infra", targets: ["helix-infra"]),
    // For helix-autoscaler, whose package is in Autoscaler/.
    .library(name: "HelixLinodeAPI", targets: ["HelixLinodeAPI"]),
  ],
  dependencies: [
    .package(url: "https://github.com/apple/swift-argument-parser", exact: "1.8.2"),
    .package(url: "https://github.com/apple/swift-crypto", exact: "4.5.2"),
    .package(url: "https://github.com/apple/swift-log", exact: "1.16.2"),
    .package(url: "https://github.com/jpsim/Yams", exact: "6.2.2"),
  ],
  targets: [
    program(
      "helix-infra", ["HelixCLI", "HelixRun"], path: "Sources/CLI/helix-infra",
      plugins: ["BuildCommit"]),
    .plugin(name: "BuildCommit", capability: .buildTool()),
    .plugin(name: "EmbedScripts", capability: .buildTool(), exclude: ["embed.awk"]),
    module(
      "HelixCLI", in: "CLI",
      [
        "HelixAWS", "HelixAdoption", "HelixAge", "HelixApp", "HelixCluster", "HelixClusterRecord",
        "HelixFailover",
        "HelixInventory", "HelixK3s", "HelixK3sOps", "HelixLinode", "HelixLinodeAPI",
        "HelixManifests", "HelixModel", "HelixPlan", "HelixRun", "HelixSOPS", "HelixSSH",
        "HelixSecrets", "HelixSpec", "HelixStatus", "HelixSupportBundle", "HelixSystem",
        "HelixUpgradeController", "HelixVolumes", argumentParser,
      ], hasScripts: true),

    module(
      "HelixFailover", in: "Clouds",
      [
        "HelixAWS", "HelixApp", "HelixArtifacts", "HelixCluster", "HelixClusterRecord", "HelixK3s",
        "HelixK3sOps", "HelixKubernetes", "HelixModel", "HelixPackages", "HelixPlan", "HelixRun",
        "HelixSSH", "HelixSecrets", "HelixSpec", "HelixStatus", "HelixSystem", "HelixVolumes",
      ], hasScripts: true),
    module(
      "HelixVolumes", in: "Clouds",
      [
        "HelixAWS", "HelixCluster", "HelixK3sOps", "HelixKubernetes", "HelixModel", "HelixPlan",
        "HelixSpec",
      ], hasScripts: true),
    module(
      "HelixAWS", in: "Clouds",
      [
        "HelixApp", "HelixCluster", "HelixClusterRecord", "HelixKubernetes", "HelixModel",
        "HelixPlan", "HelixSpec",
      ], hasScripts: true),
    module(
      "HelixClusterRecord", in: "Clouds",
      [
        "HelixApp", "HelixCluster", "HelixModel", "HelixPlan", "HelixRun", "HelixSpec",
        "HelixSystem",
      ]),
    module(
      "HelixLinode", in: "Clouds",
      [
        "HelixApp", "HelixCluster", "HelixK3s", "HelixK3sOps", "HelixKubernetes", "HelixLinodeAPI",
        "HelixManifests", "HelixModel", "HelixPlan", "HelixPreflight", "HelixRollout", "HelixRun",
        "HelixSpec",
      ], hasScripts: true),
    module("HelixLinodeAPI", in: "Clouds", ["HelixHTTP", "HelixModel", "HelixSystem"]),

    module(
      "HelixSupportBundle", in: "Application",
      [
        "HelixApp", "HelixCluster", "HelixKubernetes", "HelixModel", "HelixPlan", "HelixRun",
        "HelixSSH", "HelixSpec", "HelixStatus", "HelixSystem",
      ], hasScripts: true),
    module(
      "HelixApp", in: "Application",
      [
        "HelixAdoption", "HelixAge", "HelixAnsible", "HelixArtifacts", "HelixCluster", "HelixHost",
        "HelixInventory", "HelixK3s", "HelixK3sOps",
        "HelixManifests", "HelixModel", "HelixOSUpdate", "HelixPlan", "HelixPlaybooks",
        "HelixPreflight", "HelixRollout", "HelixRun", "HelixSOPS", "HelixSSH", "HelixSecrets",
        "HelixSpec",
        "HelixSystem", "HelixTemplates", "HelixUpgradeController", "HelixYAML", logging,
      ]),

    module(
      "HelixAdoption", in: "Features",
      ["HelixCluster", "HelixK3s", "HelixKubernetes", "HelixModel", "HelixPlan", "HelixSpec"],
      hasScripts: true),
    module(
      "HelixAnsible", in: "Features", ["HelixCluster", "HelixModel", "HelixPlan", "HelixSpec"],
      hasScripts: true),
    module(
      "HelixHost", in: "Features",
      ["HelixModel", "HelixPackages", "HelixPlan", "HelixSpec", "HelixTemplates"], hasScripts: true),
    // The preflight checks are the role's first phase. They change nothing, so they are only `NodeResource`s.
    // Service/ and Files/ refer to each other: a changed file restarts the service, and some files are corrected only
    // if the service restarts for another reason.
    module(
      "HelixK3s", in: "Features",
      [
        "HelixCluster", "HelixKubernetes", "HelixModel", "HelixPackages", "HelixPlan",
        "HelixPreflight", "HelixRollout", "HelixSpec", "HelixYAML",
      ], hasScripts: true),
    module(
      "HelixK3sOps", in: "Features",
      [
        "HelixCluster", "HelixK3s", "HelixKubernetes", "HelixModel", "HelixPlan", "HelixPreflight",
        "HelixRollout", "HelixSpec",
      ], hasScripts: true),
    module(
      "HelixManifests", in: "Features",
      ["HelixCluster", "HelixKubernetes", "HelixModel", "HelixPlan", "HelixSpec"], hasScripts: true),
    // A reboot has the same hooks, taint waits and component checks as a restart of k3s, so this imports HelixK3s.
    module(
      "HelixOSUpdate", in: "Features",
      [
        "HelixCluster", "HelixK3s", "HelixKubernetes", "HelixModel", "HelixPackages", "HelixPlan",
        "HelixRollout", "HelixSpec",
      ], hasScripts: true),
    module(
      "HelixPreflight", in: "Features",
      ["HelixCluster", "HelixModel", "HelixPlan", "HelixRollout", "HelixSpec"], hasScripts: true),
    module(
      "HelixStatus", in: "Features",
      [
        "HelixCluster", "HelixHost", "HelixKubernetes",
        "HelixManifests", "HelixModel", "HelixPlan", "HelixSpec", "HelixUpgradeController",
      ], hasScripts: true),
    module(
      "HelixUpgradeController", in: "Features",
      [
        "HelixCluster", "HelixK3s", "HelixKubernetes", "HelixManifests", "HelixModel", "HelixPlan",
        "HelixPreflight", "HelixRollout", "HelixSpec",
      ], hasScripts: true),

    // Restores, pools and both upgrade strategies share drains, health checks and the order of nodes. `status` and
    // manifests need none of them.
    module(
      "HelixRollout", in: "Domain",
      ["HelixCluster", "HelixKubernetes", "HelixModel", "HelixPlan", "HelixSpec"], hasScripts: true),
    // Most features need the cluster's model, but not the role that installs k3s. `BuiltInRole` and `ClusterOperation`
    // are here because they need both HelixPlan and HelixSpec. The directories depend on each other in one direction:
    // Snapshots, State, Declared, Diagnosis, Facts, Settings, Credentials.
    module(
      "HelixCluster", in: "Domain",
      ["CLibCrypto", "HelixKubernetes", "HelixModel", "HelixPlan", "HelixSpec", "HelixYAML"],
      hasScripts: true),
    module(
      "HelixKubernetes", in: "Domain", ["HelixModel", "HelixPlan", "HelixSpec"], hasScripts: true),
    module("HelixPackages", in: "Domain", ["HelixModel"], hasScripts: true),

    module(
      "HelixPlaybooks", in: "Input",
      ["HelixInventory", "HelixModel", "HelixSpec", "HelixTemplates", "HelixYAML"]),
    module(
      "HelixInventory", in: "Input",
      ["HelixModel", "HelixRE2", "HelixSpec", "HelixTemplates", "HelixYAML"]),
    module("HelixSpec", in: "Input", ["HelixModel"]),

    // Not in HelixLinodeAPI, because clusters without a cloud need artifacts too, and not in HelixRun, so that the
    // executor can be tested without a network.
    module("HelixArtifacts", in: "Access", ["HelixHTTP", "HelixModel", "HelixSystem"]),
    module("HelixHTTP", in: "Access", ["CLibCurl", "HelixModel"]),
    module("HelixSSH", in: "Access", ["CLibSSH2", "HelixModel", "HelixSystem"], hasScripts: true),
    module(
      "HelixSecrets", in: "Access",
      ["HelixAge", "HelixModel", "HelixSOPS", "HelixSystem", crypto, cryptoExtras]),
    module(
      "HelixSOPS", in: "Access",
      ["HelixAge", "HelixModel", "HelixRE2", "HelixSystem", "HelixYAML", crypto]),
    module("HelixAge", in: "Access", ["CLibCrypto", "HelixModel", crypto, cryptoExtras]),
    .systemLibrary(
      name: "CLibCurl", path: "Sources/Access/CLibCurl", pkgConfig: "libcurl",
      providers: [.apt(["libcurl4-openssl-dev"])]),
    .systemLibrary(
      name: "CLibSSH2", path: "Sources/Access/CLibSSH2", pkgConfig: "libssh2",
      providers: [.apt(["libssh2-1-dev"])]),

    module("HelixTemplates", in: "Syntax", ["HelixModel"]),
    module("HelixYAML", in: "Syntax", ["HelixModel"]),
    module("HelixRE2", in: "Syntax", ["CRE2"]),
    // Releases link statically with `:libre2.a`, because the library's name changes with each Debian release.
    .target(
      name: "CRE2", path: "Sources/Syntax/CRE2",
      linkerSettings: [.linkedLibrary(Context.environment["HELIX_RE2"] ?? "re2")]),

    module("HelixRun", in: "Engine", ["HelixModel", "HelixPlan", "HelixSystem"], hasScripts: true),
    module("HelixPlan", in: "Engine", ["HelixModel"], hasScripts: true),
    module("HelixSystem", in: "Engine", ["CHelixSystem", "HelixModel", crypto], hasScripts: true),
    module("HelixModel", in: "Engine", [crypto]),
    .systemLibrary(name: "CHelixSystem", path: "Sources/Engine/CHelixSystem"),
    .systemLibrary(
      name: "CLibCrypto", path: "Sources/Engine/CLibCrypto", pkgConfig: "libcrypto",
      providers: [.apt(["libssl-dev"])]),

    tests(
      "DocsTests", in: "Repository",
      [
        "HelixCLI", "HelixInventory", "HelixModel", "HelixSpec", "HelixYAML", "TestSupport",
        argumentParser,
      ]),
    tests(
      "HelixAdoptionTests", in: "Modules/Features",
      [
        "HelixAdoption", "HelixApp", "HelixCluster", "HelixModel", "HelixSpec",
        "ResourceTestSupport",
        "TestSupport",
      ]),
    tests(
      "HelixAgeTests", in: "Modules/Access",
      ["FuzzTargets", "HelixAge", "HelixModel", "HelixSSH", "TestSupport", crypto],
      exclude: ["Fixtures"]),
    tests(
      "HelixAnsibleTests", in: "Modules/Features",
      [
        "HelixAnsible", "HelixModel", "HelixPlan", "HelixSpec", "ResourceTestSupport",
        "TestSupport",
      ]),
    tests(
      "HelixAppTests", in: "Modules/Application",
      [
        "HelixApp", "HelixCLI", "HelixCluster", "HelixK3s", "HelixManifests", "HelixModel",
        "HelixPlan", "HelixRollout", "HelixRun", "HelixSecrets", "HelixSpec", "HelixStatus",
        "HelixUpgradeController", "ResourceTestSupport", "TestSupport",
      ], exclude: ["Fixtures"]),
    tests(
      "HelixArtifactsTests", in: "Modules/Access",
      ["HelixArtifacts", "HelixHTTP", "HelixModel", "TestSupport", crypto]),
    tests(
      "HelixCLITests", in: "Modules/CLI",
      [
        "HelixApp", "HelixCLI", "HelixCluster", "HelixClusterRecord", "HelixFailover",
        "HelixInventory", "HelixK3s", "HelixModel", "HelixPlan", "HelixRun", "HelixSSH",
        "HelixSecrets", "HelixSpec", "HelixStatus", "HelixSystem", "HelixUpgradeController",
        "RecordedHosts", "ResourceTestSupport", "TestSupport",
      ], exclude: ["Fixtures", "Scripts"]),
    tests(
      "HelixClusterTests", in: "Modules/Domain",
      [
        "HelixCluster", "HelixFailover", "HelixInventory", "HelixK3s", "HelixK3sOps", "HelixModel",
        "HelixPlan", "HelixRollout", "HelixRun", "HelixSpec", "HelixStatus", "ResourceTestSupport",
        "TestSupport",
      ], exclude: ["Fixtures"]),
    tests(
      "HelixFailoverTests", in: "Modules/Clouds",
      [
        "HelixAWS", "HelixApp", "HelixCluster", "HelixClusterRecord", "HelixFailover",
        "HelixK3sOps", "HelixKubernetes", "HelixLinodeAPI", "HelixModel", "HelixPlan", "HelixRun",
        "HelixSecrets", "HelixSpec", "HelixStatus", "HelixVolumes", "ResourceTestSupport",
        "TestSupport",
      ]),
    tests(
      "HelixHostTests", in: "Modules/Features",
      [
        "HelixApp", "HelixHost", "HelixModel", "HelixPackages", "HelixPlan", "HelixPlaybooks",
        "HelixRun", "HelixSpec", "HelixTemplates", "ResourceTestSupport", "TestSupport",
      ], exclude: ["Fixtures"]),
    tests(
      "HelixInventoryTests", in: "Modules/Input",
      ["HelixInventory", "HelixModel", "HelixSpec", "HelixYAML", "TestSupport"],
      exclude: ["Fixtures"]),
    tests(
      "HelixK3sOpsTests", in: "Modules/Features",
      [
        "HelixCluster", "HelixK3s", "HelixK3sOps", "HelixModel", "HelixPlan", "HelixRollout",
        "HelixRun", "HelixSpec", "ResourceTestSupport", "TestSupport",
      ], exclude: ["Fixtures"]),
    tests(
      "HelixK3sTests", in: "Modules/Features",
      [
        "HelixApp", "HelixCluster", "HelixClusterRecord", "HelixFailover", "HelixHost", "HelixK3s",
        "HelixK3sOps", "HelixLinode", "HelixModel", "HelixPlan", "HelixRollout", "HelixRun",
        "HelixSpec", "ResourceTestSupport", "TestSupport",
      ], exclude: ["Fixtures"]),
    tests(
      "HelixKubernetesTests", in: "Modules/Domain",
      ["HelixKubernetes", "HelixModel", "HelixPlan", "ResourceTestSupport", "TestSupport"]),
    tests(
      "HelixLinodeAPITests", in: "Modules/Clouds",
      ["HelixHTTP", "HelixLinodeAPI", "HelixModel", "TestSupport"]),
    tests(
      "HelixLinodeTests", in: "Modules/Clouds",
      [
        "HelixApp", "HelixCluster", "HelixK3s", "HelixLinode", "HelixLinodeAPI", "HelixModel",
        "HelixPlan", "HelixRun", "HelixSpec", "ResourceTestSupport", "TestSupport",
      ], exclude: ["Fixtures"]),
    tests(
      "HelixManifestsTests", in: "Modules/Features",
      [
        "HelixAge", "HelixApp", "HelixCluster", "HelixInventory", "HelixKubernetes",
        "HelixManifests", "HelixModel", "HelixPlan", "HelixRun", "HelixSOPS", "HelixSecrets",
        "HelixSpec", "HelixUpgradeController", "ResourceTestSupport", "TestSupport",
      ], exclude: ["Fixtures"]),
    tests("HelixModelTests", in: "Modules/Engine", ["HelixModel", "TestSupport"]),
    tests(
      "HelixOSUpdateTests", in: "Modules/Features",
      [
        "HelixModel", "HelixOSUpdate", "HelixPlan", "HelixRun", "ResourceTestSupport",
        "TestSupport",
      ], exclude: ["Fixtures"]),
    tests(
      "HelixPackagesTests", in: "Modules/Domain",
      [
        "HelixHost", "HelixModel", "HelixOSUpdate", "HelixPackages", "HelixPlan", "HelixSpec",
        "HelixTemplates", "ResourceTestSupport", "TestSupport",
      ]),
    tests("HelixPlanTests", in: "Modules/Engine", ["HelixModel", "HelixPlan", "TestSupport"]),
    tests(
      "HelixPlaybooksTests", in: "Modules/Input",
      [
        "HelixApp", "HelixInventory", "HelixModel", "HelixPlaybooks", "HelixSpec", "HelixTemplates",
        "HelixYAML", "TestSupport",
      ], exclude: ["Fixtures"]),
    tests(
      "HelixPreflightTests", in: "Modules/Features",
      [
        "HelixCluster", "HelixK3s", "HelixModel", "HelixPlan", "HelixPreflight", "HelixSpec",
        "HelixStatus", "ResourceTestSupport", "TestSupport",
      ], exclude: ["Fixtures"]),
    tests("HelixRE2Tests", in: "Modules/Syntax", ["HelixRE2"]),
    tests(
      "HelixRolloutTests", in: "Modules/Domain",
      [
        "HelixApp", "HelixCluster", "HelixK3s", "HelixModel", "HelixPlan", "HelixRollout",
        "HelixRun", "HelixSpec", "ResourceTestSupport", "TestSupport",
      ], exclude: ["Fixtures"]),
    tests(
      "HelixRunTests", in: "Modules/Engine",
      ["HelixModel", "HelixPlan", "HelixRun", "HelixSystem", "TestSupport"],
      exclude: ["Fixtures"]),
    tests(
      "HelixSOPSTests", in: "Modules/Access",
      ["HelixAge", "HelixModel", "HelixSOPS", "TestSupport"],
      exclude: ["Fixtures", "Reference"]),
    tests(
      "HelixSSHTests", in: "Modules/Access",
      ["HelixModel", "HelixSSH", "HelixSystem", "TestSupport"],
      exclude: ["Fixtures"]),
    tests(
      "HelixSecretsTests", in: "Modules/Access",
      ["HelixAge", "HelixModel", "HelixSOPS", "HelixSecrets", "HelixSystem", "TestSupport"],
      exclude: ["Reference"]),
    tests(
      "HelixStatusTests", in: "Modules/Features",
      [
        "HelixApp", "HelixCLI", "HelixCluster", "HelixK3s", "HelixKubernetes", "HelixModel",
        "HelixPlan", "HelixRun", "HelixSpec", "HelixStatus", "HelixUpgradeController",
        "ResourceTestSupport", "TestSupport",
      ], exclude: ["Fixtures"]),
    tests(
      "HelixSupportBundleTests", in: "Modules/Application",
      [
        "HelixApp", "HelixCLI", "HelixCluster", "HelixModel", "HelixPlan", "HelixRun", "HelixSpec",
        "HelixSupportBundle", "TestSupport",
      ]),
    tests(
      "HelixTemplatesTests", in: "Modules/Syntax", ["HelixModel", "HelixTemplates", "TestSupport"],
      exclude: ["Fixtures"]),
    tests(
      "HelixUpgradeControllerTests", in: "Modules/Features",
      [
        "HelixCLI", "HelixCluster", "HelixK3s", "HelixKubernetes", "HelixModel", "HelixPlan",
        "HelixRollout",
        "HelixSpec", "HelixUpgradeController", "ResourceTestSupport", "TestSupport",
      ], exclude: ["Fixtures"]),
    tests(
      "HelixYAMLTests", in: "Modules/Syntax", ["HelixModel", "HelixYAML", "TestSupport", yams]),
    tests("HouseRulesTests", in: "Repository", ["TestSupport"]),
    tests("LabTests", in: "EndToEnd", ["TestSupport"], exclude: ["Layouts", "Twins"]),
    tests(
      "ResourceTestSupport", in: "Support",
      [
        "HelixAdoption", "HelixApp", "HelixCluster", "HelixHost", "HelixK3s", "HelixK3sOps",
        "HelixKubernetes", "HelixLinode", "HelixLinodeAPI", "HelixManifests", "HelixModel",
        "HelixOSUpdate", "HelixPlan", "HelixRollout", "HelixRun", "HelixSecrets", "HelixSpec",
        "HelixStatus", "HelixUpgradeController", "TestSupport",
      ], exclude: ["Fixtures"]),
    testLibrary(
      "FuzzTargets", ["HelixAge", "HelixSOPS", "TestSupport"], path: "Tests/Fuzz/Targets"),
    testLibrary(
      "RecordedHosts", ["HelixModel", "HelixPlan", "HelixSecrets", "HelixSystem"],
      path: "Benchmarks/Shared/RecordedHosts"),
    testLibrary("TestSupport", path: "Tests/Support/TestSupport"),
  ],
  swiftLanguageModes: [.v6],
  cxxLanguageStandard: .cxx17
)

if isDevelopment {
  package.targets += [
    program(
      "planner-scale",
      ["HelixApp", "HelixCLI", "HelixModel", "HelixPlan", "HelixSecrets", "RecordedHosts"],
      path: "Benchmarks/planner-scale", exclude: ["run"]),
    program(
      "recorded-plan",
      ["HelixApp", "HelixCLI", "HelixModel", "HelixPlan", "HelixSecrets", "RecordedHosts"],
      path: "Benchmarks/Shared/RecordedPlan"),
    program(
      "age-speed", ["HelixAge", "HelixModel"], path: "Benchmarks/age-speed",
      exclude: ["measure.py", "run"]),
    program("send-file", ["HelixModel", "HelixSSH"], path: "Benchmarks/ssh-speed/SendFile"),
    program("fuzz-secrets", ["FuzzTargets"], path: "Tests/Fuzz/FuzzSecrets"),
  ]
}
