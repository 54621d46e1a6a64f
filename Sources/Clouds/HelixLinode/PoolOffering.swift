import HelixLinodeAPI
import HelixModel
import HelixPlan
import HelixSpec

/// The checks that Linode offers the pool's region and image.
extension LinodePool {
  var regionFact: Fact<Bool> {
    let id = pool.region.value
    return Fact<Bool>(
      "linode-region:\(id)", command: Script(LinodeQuery.region(id).description),
      parse: { (answer) throws(Diagnostic) in
        try JSONReader.read(answer.output).mapping?["exists"]?.value != .bool(false)
      }, summary: { $0 ? "exists" : "unknown" })
  }

  var imageFact: Fact<LinodeImageSupport> {
    let id = pool.image.value
    return Fact<LinodeImageSupport>(
      "linode-image:\(id)", command: Script(LinodeQuery.image(id).description),
      parse: { (answer) throws(Diagnostic) in
        let text = try JSONReader.read(answer.output).mapping?["support"]?.text
        guard let support = LinodeImageSupport(rawValue: text ?? "") else {
          throw Diagnostic("cannot parse the details of Linode image \(id)")
        }
        return support
      }, summary: { $0.rawValue })
  }

  /// Returns the error or warning about the pool's region or image; nil if there is none.
  ///
  /// If either is missing, that is an error only if the plan creates machines. A pool can therefore still shrink after
  /// Linode has retired its image.
  func offeringProblem(createsMachines: Bool, _ facts: inout FactReader) throws(Diagnostic)
    -> Diagnostic?
  {
    let severity: Diagnostic.Severity = createsMachines ? .error : .warning
    if facts.observation.value(of: regionFact, on: .linode) == false {
      return Diagnostic(
        "unknown Linode region \"\(pool.region.value)\"",
        reason: "pool \(name) cannot create instances",
        remedy: "set region in linode.yaml to an id from https://api.linode.com/v4/regions",
        at: pool.region.location, severity: severity)
    }
    let remedy: Remedy =
      "set image in linode.yaml to an image with cloud-init, such as \(LinodeSpec.Pool.defaultImage)"
    switch try facts.read(imageFact, on: .linode) {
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
        at: pool.image.location, severity: severity)
    }
  }
}
