internal import ArgumentParser
internal import AutoscalerServer
internal import HelixCloud

@main
struct HelixAutoscaler: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "helix-autoscaler",
    abstract: "Let Kubernetes' cluster-autoscaler change the size of Linode pools.")

  @Option(help: "The folder that helix-infra apply writes.")
  var config = "/etc/helix-infra/autoscaler"

  @OptionGroup var server: AutoscalerServer

  func run() async throws {
    let pools = try LinodePools(directory: config, log: log)
    try await server.serve(pools) { try await pools.certificate(orNew: .selfSigned()) }
  }
}
