import Foundation
import TestSupport
import Testing

@Suite("the recipes of the guides")
struct RecipeTests {
  private static let hasPyYAML = (try? run("python3", ["-c", "import yaml"]).status) == 0

  @Test(
    "the manifests, platform and secrets guides work in order on one project from init",
    .enabled(if: hasPyYAML, "needs PyYAML"))
  func combined() throws {
    let scratch = try ScratchFolder()
    let script = #"""
      git init -q
      "$0" init home --server 10.0.0.11 10.0.0.12 10.0.0.13 --vip 10.0.0.10 --agent 10.0.0.21 10.0.0.22 --user deploy
      for guide in manifests platform secrets; do "$1" "$0" $guide.md; done
      "$0" secrets check
      """#
    let result = try run(
      "env",
      ["-u", "XDG_CONFIG_HOME", "HOME=\(try scratch.folder("home"))"]
        + ["sh", "-ec", script, helixInfra, followGuide],
      in: URL(filePath: try scratch.folder("project")))
    #expect(result.status == 0, "\(result.all)")
    let cluster = scratch.text(of: "project/inventory/cluster.yaml")
    for phase in ["network", "flux", "metallb", "longhorn", "apps"] {
      #expect(cluster.contains("name: \(phase)\n"), "\(cluster)")
    }
  }
}
