// swift-tools-version: 6.2

import PackageDescription

/// Set by the scripts for the demo, the tests, the benchmarks and the fuzzer.
///
/// It adds their programs, and optimises the modules that simulations run through. Without it, the
/// package has no unsafe flags.
let isDevelopment = Context.environment["HELIX_DEVELOPMENT"] == "1"

/// The settings of every target; docs/decisions/0003-strict-flags.md has the reasons.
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

/// A library; the files in its `Scripts` directory are embedded as `PackageResources`.
func module(_ name: String, _ dependencies: [Target.Dependency] = [], hasScripts: Bool = false)
  -> Target
{
  let isOptimised = isDevelopment && ["HelixModel", "HelixPlan", "HelixRun"].contains(name)
  return .target(
    name: name, dependencies: dependencies, resources: hasScripts ? [.embedInCode("Scripts")] : [],
    // `-Xfrontend` overrides the optimisation level of the configuration.
    swiftSettings: strict + (isOptimised ? [.unsafeFlags(["-Xfrontend", "-O"])] : []))
}

/// Tests read their excluded directories from the source tree, so nothing is copied.
func tests(_ name: String, _ dependencies: [Target.Dependency] = [], exclude: [String] = [])
  -> Target
{
  .testTarget(name: name, dependencies: dependencies, exclude: exclude, swiftSettings: strict)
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
  _ name: String, _ dependencies: [Target.Dependency], path: String? = nil, exclude: [String] = []
) -> Target {
  .executableTarget(
    name: name, dependencies: dependencies, path: path, exclude: exclude, swiftSettings: strict)
}

let package = Package(
  name: "helix-infra",
  products: [
    .executable(name: "helix-infra", targets: ["helix-infra"]),
    // For helix-autoscaler, whose package is in Autoscaler/.
    .library(name: "HelixCloud", targets: ["HelixCloud"]),
  ],
  dependencies: [
    .package(url: "https://github.com/apple/swift-argument-parser", exact: "1.8.2"),
    .package(url: "https://github.com/apple/swift-crypto", exact: "4.5.2"),
    .package(url: "https://github.com/apple/swift-log", exact: "1.16.2"),
    .package(url: "https://github.com/jpsim/Yams", exact: "6.2.2"),
  ],
  targets: [
    program("helix-infra", ["HelixCLI"]),
    module(
      "HelixCLI",
      [
        "HelixAge", "HelixAnsible", "HelixApp", "HelixCloud", "HelixFailover", "HelixInventory",
        "HelixK3s", "HelixK3sOps", "HelixLinode", "HelixManifests", "HelixModel", "HelixPlan",
        "HelixRun", "HelixSOPS", "HelixSSH", "HelixSecrets", "HelixSpec", "HelixStatus",
        "HelixSystem", "HelixUpgradeController", argumentParser,
      ], hasScripts: true),
    module(
      "HelixFailover",
      [
        "HelixApp", "HelixArtifacts", "HelixK3s", "HelixK3sOps", "HelixKubernetes", "HelixLinode",
        "HelixModel", "HelixPlan", "HelixRun", "HelixSSH", "HelixSpec", "HelixStatus",
        "HelixSystem",
      ], hasScripts: true),
    module(
      "HelixApp",
      [
        "HelixAge", "HelixAnsible", "HelixArtifacts", "HelixCloud", "HelixHost", "HelixInventory",
        "HelixK3s", "HelixK3sOps", "HelixLinode", "HelixManifests", "HelixModel", "HelixPlan",
        "HelixPlaybooks", "HelixRun", "HelixSOPS", "HelixSSH", "HelixSecrets", "HelixSpec",
        "HelixSystem", "HelixUpgradeController", "HelixYAML", logging,
      ]),

    // Features
    module(
      "HelixLinode",
      [
        "HelixCloud", "HelixK3s", "HelixK3sOps", "HelixKubernetes", "HelixManifests", "HelixModel",
        "HelixPlan", "HelixSpec",
      ], hasScripts: true),
    module(
      "HelixStatus",
      [
        "HelixHost", "HelixK3s", "HelixKubernetes", "HelixManifests", "HelixModel", "HelixPlan",
        "HelixSpec",
        "HelixUpgradeController",
      ], hasScripts: true),
    module(
      "HelixUpgradeController",
      ["HelixK3s", "HelixKubernetes", "HelixManifests", "HelixModel", "HelixPlan", "HelixSpec"],
      hasScripts: true),
    module(
      "HelixManifests", ["HelixK3s", "HelixKubernetes", "HelixModel", "HelixPlan", "HelixSpec"],
      hasScripts: true),
    module(
      "HelixK3sOps", ["HelixK3s", "HelixKubernetes", "HelixModel", "HelixPlan", "HelixSpec"],
      hasScripts: true),
    module("HelixAnsible", ["HelixK3s", "HelixModel", "HelixPlan", "HelixSpec"], hasScripts: true),
    module(
      "HelixK3s",
      ["HelixKubernetes", "HelixModel", "HelixPackages", "HelixPlan", "HelixSpec", "HelixYAML"],
      hasScripts: true),
    module("HelixKubernetes", ["HelixModel", "HelixPlan", "HelixSpec"], hasScripts: true),
    module(
      "HelixHost", ["HelixModel", "HelixPackages", "HelixPlan", "HelixSpec"], hasScripts: true),
    module("HelixPackages", ["HelixModel"], hasScripts: true),

    // The user's files
    module(
      "HelixPlaybooks",
      ["HelixInventory", "HelixModel", "HelixSpec", "HelixTemplates", "HelixYAML"]),
    module(
      "HelixInventory", ["HelixModel", "HelixRE2", "HelixSpec", "HelixTemplates", "HelixYAML"]),
    module("HelixSpec", ["HelixModel"]),
    module("HelixTemplates", ["HelixModel"]),

    // Engine
    module("HelixRun", ["HelixModel", "HelixPlan", "HelixSystem"], hasScripts: true),
    module("HelixPlan", ["HelixModel"], hasScripts: true),
    module("HelixModel"),

    // Support
    module("HelixCloud", ["HelixModel", "HelixSystem"]),
    module("HelixArtifacts", ["CLibCurl", "HelixModel", "HelixSystem", crypto]),
    module("HelixSSH", ["CLibSSH2", "HelixModel", "HelixSystem"], hasScripts: true),
    module(
      "HelixSecrets", ["HelixAge", "HelixModel", "HelixSOPS", "HelixSystem", crypto, cryptoExtras]),
    module(
      "HelixSOPS", ["HelixAge", "HelixModel", "HelixRE2", "HelixSystem", "HelixYAML", crypto]),
    module("HelixAge", ["CLibSSH2", "HelixModel", crypto, cryptoExtras]),
    module("HelixYAML", ["HelixModel"]),
    module("HelixRE2", ["CRE2"]),
    module("HelixSystem", ["CHelixSystem", "HelixModel"], hasScripts: true),
    // docs/decisions/0015-real-re2.md says why. `:libre2.a` puts it into the program.
    .target(
      name: "CRE2",
      linkerSettings: [.linkedLibrary(Context.environment["HELIX_RE2"] ?? "re2")]),
    .systemLibrary(name: "CHelixSystem"),
    .systemLibrary(
      name: "CLibCurl", pkgConfig: "libcurl", providers: [.apt(["libcurl4-openssl-dev"])]),
    .systemLibrary(
      name: "CLibSSH2", pkgConfig: "libssh2", providers: [.apt(["libssh2-1-dev"])]),

    tests(
      "DocsTests",
      [
        "HelixCLI", "HelixInventory", "HelixModel", "HelixSpec", "HelixYAML", "TestSupport",
        "helix-infra", argumentParser,
      ]),
    tests(
      "FeatureTests",
      [
        "HelixAge", "HelixAnsible", "HelixApp", "HelixCloud", "HelixFailover", "HelixHost",
        "HelixInventory", "HelixK3s", "HelixK3sOps", "HelixKubernetes", "HelixLinode",
        "HelixManifests", "HelixModel", "HelixPackages", "HelixPlan", "HelixPlaybooks", "HelixRun",
        "HelixSOPS", "HelixSecrets", "HelixSpec", "HelixStatus", "HelixUpgradeController",
        "TestSupport",
      ], exclude: ["Fixtures"]),
    tests(
      "HelixAgeTests",
      ["FuzzTargets", "HelixAge", "HelixModel", "HelixSSH", "TestSupport", crypto],
      exclude: ["Fixtures"]),
    tests("HelixArtifactsTests", ["HelixArtifacts", "HelixModel", "TestSupport", crypto]),
    tests(
      "HelixCLITests",
      [
        "HelixApp", "HelixCLI", "HelixFailover", "HelixInventory", "HelixK3s", "HelixModel",
        "HelixPlan", "HelixRun",
        "HelixSSH", "HelixSecrets", "HelixSpec", "HelixStatus", "HelixUpgradeController",
        "RecordedHosts", "TestSupport", "helix-infra",
      ], exclude: ["Fixtures", "Scripts"]),
    tests("HelixCloudTests", ["HelixCloud", "HelixModel", "TestSupport"]),
    tests(
      "HelixInventoryTests",
      ["HelixInventory", "HelixModel", "HelixSpec", "HelixYAML", "TestSupport"],
      exclude: ["Fixtures"]),
    tests("HelixPlanTests", ["HelixModel", "HelixPlan", "TestSupport"]),
    tests(
      "HelixPlaybooksTests",
      [
        "HelixApp", "HelixInventory", "HelixModel", "HelixPlaybooks", "HelixSpec", "HelixTemplates",
        "HelixYAML", "TestSupport",
      ], exclude: ["Fixtures"]),
    tests("HelixRE2Tests", ["HelixRE2"]),
    tests(
      "HelixRunTests", ["HelixModel", "HelixPlan", "HelixRun", "HelixSystem", "TestSupport"],
      exclude: ["Fixtures"]),
    tests(
      "HelixSOPSTests", ["HelixAge", "HelixModel", "HelixSOPS", "TestSupport"],
      exclude: ["Fixtures", "Reference"]),
    tests(
      "HelixSSHTests", ["HelixModel", "HelixSSH", "HelixSystem", "TestSupport"],
      exclude: ["Fixtures"]),
    tests(
      "HelixSecretsTests", ["HelixAge", "HelixModel", "HelixSOPS", "HelixSecrets", "TestSupport"],
      exclude: ["Reference"]),
    tests(
      "HelixTemplatesTests", ["HelixModel", "HelixTemplates", "TestSupport"], exclude: ["Fixtures"]),
    tests("HelixYAMLTests", ["HelixModel", "HelixYAML", "TestSupport", yams]),
    tests("HouseRulesTests"),
    tests("LabTests", ["TestSupport", "helix-infra"], exclude: ["Layouts", "Twins"]),
    testLibrary(
      "FuzzTargets", ["HelixAge", "HelixSOPS", "TestSupport"], path: "Tests/Fuzz/Targets"),
    testLibrary(
      "RecordedHosts", ["HelixModel", "HelixPlan", "HelixSecrets"], path: "Benchmarks/RecordedHosts"
    ),
    testLibrary("TestSupport", path: "Tests/TestSupport"),
  ],
  swiftLanguageModes: [.v6],
  cxxLanguageStandard: .cxx17
)

if isDevelopment {
  package.targets += [
    program(
      "planner-scale",
      ["HelixApp", "HelixCLI", "HelixModel", "HelixPlan", "HelixSecrets", "RecordedHosts"],
      path: "Benchmarks/PlannerScale"),
    program(
      "recorded-plan",
      ["HelixApp", "HelixCLI", "HelixModel", "HelixPlan", "HelixSecrets", "RecordedHosts"],
      path: "Benchmarks/RecordedPlan"),
    program(
      "age-speed", ["HelixAge", "HelixModel"], path: "Benchmarks/AgeSpeed", exclude: ["measure.py"]),
    program("send-file", ["HelixModel", "HelixSSH"], path: "Benchmarks/SendFile"),
    program("fuzz-secrets", ["FuzzTargets"], path: "Tests/Fuzz/FuzzSecrets"),
  ]
}
