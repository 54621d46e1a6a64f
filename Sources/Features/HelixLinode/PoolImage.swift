import HelixLinodeAPI
import HelixModel
import HelixPlan
import HelixSpec

extension LinodePool {
  var imageFact: Fact<LinodeImageSupport> {
    let id = pool.image.value
    return Fact<LinodeImageSupport>(
      "linode-image:\(id)", command: LinodeQuery.image(id).description,
      parse: { (answer) throws(Diagnostic) in
        let text = try JSONReader.read(answer.output).mapping?["support"]?.text
        guard let support = LinodeImageSupport(rawValue: text ?? "") else {
          throw Diagnostic("cannot parse the details of Linode image \(id)")
        }
        return support
      }, summary: { $0.rawValue })
  }

  /// Returns the error or warning about the pool's image; nil if there is none.
  ///
  /// A missing image is an error only if the plan creates machines. A pool can therefore still shrink after Linode has
  /// retired its image.
  func imageProblem(_ support: LinodeImageSupport, _ state: PoolState) -> Diagnostic? {
    let remedy: Remedy =
      "set image in linode.yaml to an image with cloud-init, such as \(LinodeSpec.Pool.defaultImage)"
    switch support {
    case .cloudInit, .unverified: return nil
    case .noCloudInit:
      return Diagnostic(
        "Linode image \"\(pool.image.value)\" does not support cloud-init",
        reason: "instances of pool \(pool.name.value) would be billed, but never join the cluster",
        remedy: remedy, at: pool.image.location)
    case .notFound:
      return Diagnostic(
        "unknown Linode image \"\(pool.image.value)\"",
        reason: "pool \(pool.name.value) cannot create instances", remedy: remedy,
        at: pool.image.location, severity: state.namesToCreate.isEmpty ? .warning : .error)
    }
  }
}
