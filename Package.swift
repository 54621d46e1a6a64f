// swift-tools-version: 6.1

import PackageDescription

/// Flags every target compiles with; docs/decisions/0003-strict-flags.md says why each is on.
let strict: [SwiftSetting] = [
  .enableUpcomingFeature("ExistentialAny"),
  .enableUpcomingFeature("InternalImportsByDefault"),
  .enableUpcomingFeature("NonisolatedNonsendingByDefault"),
  .unsafeFlags(["-warnings-as-errors"]),
]

let argumentParser: Target.Dependency = .product(
  name: "ArgumentParser", package: "swift-argument-parser")
let crypto: Target.Dependency = .product(name: "Crypto", package: "swift-crypto")
let cryptoExtras: Target.Dependency = .product(name: "CryptoExtras", package: "swift-crypto")
let logging: Target.Dependency = .product(name: "Logging", package: "swift-log")
let yams: Target.Dependency = .product(name: "Yams", package: "Yams")

/// A library with the strict flags.
func module(
  _ name: String, _ dependencies: [Target.Dependency] = [], resources: [Resource] = []
) -> Target {
  // The simulated runs of the tests go through these, so every build optimises them; `-Xfrontend` has the last word.
  let isSimulated = ["HelixModel", "HelixPlan", "HelixRun"].contains(name)
  return .target(
    name: name, dependencies: dependencies, resources: resources,
    swiftSettings: strict + (isSimulated ? [.unsafeFlags(["-Xfrontend", "-O"])] : []))
}

/// The tests of one module; what lies aside is read from the source tree, so nothing is copied.
func tests(
  of name: String, _ dependencies: [Target.Dependency] = [], aside: [String] = []
) -> Target {
  .testTarget(
    name: "\(name)Tests", dependencies: [.init(stringLiteral: name)] + dependencies,
    exclude: aside, swiftSettings: strict)
}

let package = Package(
  name: "helix-infra",
  products: [
    .executable(name: "helix-infra", targets: ["helix-infra"]),
    // For helix-autoscaler, whose package stands in Autoscaler/.
    .library(name: "HelixCloud", targets: ["HelixCloud"]),
  ],
  dependencies: [
    .package(url: "https://github.com/apple/swift-argument-parser", exact: "1.8.2"),
    .package(url: "https://github.com/apple/swift-crypto", exact: "4.5.2"),
    .package(url: "https://github.com/apple/swift-log", exact: "1.16.2"),
    .package(url: "https://github.com/jpsim/Yams", exact: "6.2.2"),
  ],
  targets: [
    .executableTarget(name: "helix-infra", dependencies: ["HelixCLI"], swiftSettings: strict),
    module(
      "HelixCLI",
      [
        "HelixAge", "HelixArtifacts", "HelixCloud", "HelixInventory", "HelixKinds", "HelixModel",
        "HelixPlan",
        "HelixPlaybooks", "HelixRun", "HelixSecrets", "HelixSOPS", "HelixSSH", "HelixSystem",
        "HelixYAML", argumentParser, logging,
      ]),
    module("HelixTemplates", ["HelixModel"]),
    module("HelixRE2", ["CRE2"]),
    module("HelixYAML", ["HelixModel"]),
    module("HelixInventory", ["HelixModel", "HelixRE2", "HelixTemplates", "HelixYAML"]),
    module("HelixPlaybooks", ["HelixModel", "HelixTemplates", "HelixInventory", "HelixYAML"]),
    module("HelixPlan", ["HelixModel"]),
    module(
      "HelixKinds", ["HelixModel", "HelixPlan", "HelixYAML"],
      resources: ["pause", "report", "secrets", "templates"].map {
        .embedInCode("Ansible/\($0).py")
      }),
    module("HelixRun", ["HelixModel", "HelixPlan", "HelixSystem"]),
    module("HelixSSH", ["HelixModel", "HelixSystem", "CLibSSH2"]),
    module("HelixAge", ["HelixModel", crypto, cryptoExtras]),
    module(
      "HelixSOPS", ["HelixModel", "HelixAge", "HelixRE2", "HelixSystem", "HelixYAML", crypto]),
    module(
      "HelixSecrets", ["HelixModel", "HelixAge", "HelixSOPS", "HelixSystem", crypto, cryptoExtras]),
    module("HelixArtifacts", ["HelixModel", "HelixSystem", crypto]),
    module("HelixCloud", ["HelixModel", "HelixSystem"]),
    module("HelixSystem", ["HelixModel", "CHelixSystem"]),
    module("HelixModel"),
    tests(
      of: "HelixAge",
      ["HelixModel", "HelixSSH", "TestSupport", "FuzzTargets", "age-speed", crypto],
      aside: ["Fixtures"]),
    tests(of: "HelixArtifacts", ["HelixModel", "TestSupport", crypto]),
    tests(
      of: "HelixCLI",
      [
        "HelixKinds", "HelixModel", "HelixPlan", "HelixRun", "HelixSSH", "TestSupport",
        "helix-infra", "planner-scale",
      ],
      aside: ["Fixtures", "Scripts"]),
    tests(of: "HelixCloud", ["HelixModel", "TestSupport"]),
    tests(of: "HelixInventory", ["HelixModel", "HelixYAML", "TestSupport"], aside: ["Fixtures"]),
    tests(
      of: "HelixKinds", ["HelixInventory", "HelixModel", "HelixPlan", "HelixRun", "TestSupport"],
      aside: ["Fixtures"]),
    tests(of: "HelixPlan", ["HelixModel", "TestSupport"]),
    tests(
      of: "HelixPlaybooks",
      ["HelixModel", "HelixTemplates", "HelixInventory", "HelixKinds", "HelixYAML", "TestSupport"],
      aside: ["Fixtures"]),
    tests(of: "HelixRE2"),
    tests(
      of: "HelixRun", ["HelixModel", "HelixPlan", "HelixSystem", "TestSupport"], aside: ["Fixtures"]
    ),
    tests(of: "HelixSSH", ["HelixModel", "HelixSystem", "TestSupport"], aside: ["Fixtures"]),
    tests(of: "HelixSecrets", ["HelixModel", "TestSupport"], aside: ["Reference"]),
    tests(
      of: "HelixSOPS", ["HelixModel", "HelixAge", "HelixYAML", "TestSupport"],
      aside: ["Fixtures", "Reference"]),
    tests(of: "HelixTemplates", ["HelixModel", "TestSupport"], aside: ["Fixtures"]),
    tests(of: "HelixYAML", ["HelixModel", "TestSupport", yams]),
    .testTarget(name: "HouseRulesTests", swiftSettings: strict),
    .testTarget(
      name: "LabTests", dependencies: ["helix-infra", "TestSupport"], exclude: ["Twins"],
      swiftSettings: strict),
    .executableTarget(
      name: "planner-scale", dependencies: ["HelixCLI", "HelixModel", "HelixPlan", "HelixSecrets"],
      path: "Benchmarks/PlannerScale", swiftSettings: strict),
    .executableTarget(
      name: "age-speed", dependencies: ["HelixAge", "HelixModel"], path: "Benchmarks/AgeSpeed",
      exclude: ["measure.py"], swiftSettings: strict),
    .executableTarget(
      name: "fuzz-secrets", dependencies: ["FuzzTargets"], path: "Tests/Fuzz/FuzzSecrets",
      swiftSettings: strict),
    .target(
      name: "FuzzTargets", dependencies: ["HelixAge", "HelixModel", "HelixSOPS", "TestSupport"],
      path: "Tests/Fuzz/Targets", swiftSettings: strict),
    .executableTarget(
      name: "send-file", dependencies: ["HelixModel", "HelixSSH"], path: "Benchmarks/SendFile",
      swiftSettings: strict),
    .target(name: "TestSupport", path: "Tests/TestSupport", swiftSettings: strict),
    // docs/decisions/0015-real-re2.md says why. `:libre2.a` puts it into the program.
    .target(
      name: "CRE2",
      linkerSettings: [.linkedLibrary(Context.environment["HELIX_RE2"] ?? "re2")]),
    .systemLibrary(name: "CHelixSystem"),
    .systemLibrary(
      name: "CLibSSH2", pkgConfig: "libssh2", providers: [.apt(["libssh2-1-dev"])]),
  ],
  swiftLanguageModes: [.v6],
  cxxLanguageStandard: .cxx17
)
