internal import ArgumentParser
internal import AutoscalerServer
internal import HelixLinodeAPI

@main
struct HelixAutoscaler: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "helix-autoscaler",
    abstract: "Scale Linode node pools for the Kubernetes cluster-autoscaler.")

  @Option(help: "The configuration directory, written by helix-infra apply.")
  var config = "/etc/helix-infra/autoscaler"

  @OptionGroup var server: AutoscalerServer

  func run() async throws {
    let pools = try LinodePools(directory: config, log: log)
    try await server.serve(pools) { try await pools.certificate(orNew: .selfSigned()) }
  }
}
