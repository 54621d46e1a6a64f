private import HelixCLI
private import HelixRun

@main
enum Entry {
  static func main() async {
    // Plugins/BuildCommit generates `buildCommit`.
    await Build.$commit.withValue(buildCommit.isEmpty ? nil : buildCommit) { () async -> Void in
      await HelixInfra.runProcess()
    }
  }
}
