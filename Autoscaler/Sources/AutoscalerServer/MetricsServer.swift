internal import HelixLinodeAPI
internal import NIOCore
internal import NIOHTTP1
internal import NIOPosix

/// Serves `/healthz` and `/metrics` over HTTP.
final class MetricsServer: ChannelInboundHandler, Sendable {
  typealias InboundIn = HTTPServerRequestPart

  private let provider: LinodePools

  private init(_ provider: LinodePools) { self.provider = provider }

  /// Listens until the channel is closed.
  static func start(
    _ provider: LinodePools, at address: LoopbackAddress
  ) async throws -> any Channel {
    try await ServerBootstrap(group: .singletonMultiThreadedEventLoopGroup)
      .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
      .childChannelInitializer { channel in
        channel.pipeline.configureHTTPServerPipeline().flatMap {
          channel.pipeline.addHandler(MetricsServer(provider))
        }
      }
      .bind(host: address.host, port: address.port).get()
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    guard case .head(let request) = unwrapInboundIn(data) else { return }
    let channel = context.channel
    Task {
      let (status, text) = await answer(request.uri)
      let body = ByteBuffer(string: text)
      let head = HTTPResponseHead(
        version: request.version, status: status,
        headers: [
          "Content-Type": "text/plain; version=0.0.4; charset=utf-8",
          "Content-Length": "\(body.readableBytes)", "Connection": "close",
        ])
      channel.write(HTTPServerResponsePart.head(head), promise: nil)
      channel.write(HTTPServerResponsePart.body(.byteBuffer(body)), promise: nil)
      try? await channel.writeAndFlush(HTTPServerResponsePart.end(nil))
      try? await channel.close()
    }
  }

  private func answer(_ path: String) async -> (HTTPResponseStatus, String) {
    switch path {
    case "/healthz": (.ok, "ok\n")
    case "/metrics": (.ok, await provider.metrics().map(\.prometheusText).joined())
    default: (.notFound, "not found; use /healthz or /metrics\n")
    }
  }
}

extension Metric {
  /// The metric in the text format of Prometheus.
  fileprivate var prometheusText: String {
    let samples = values.sorted { $0.key < $1.key }.map { pool, value in
      "\(name){pool=\"\(pool)\"} \(value)\n"
    }
    return "# HELP \(name) \(help)\n# TYPE \(name) \(kind.rawValue)\n" + samples.joined()
  }
}
