import HelixCluster
package import HelixModel
package import HelixPlan

/// The host information shown by `helix-infra facts`.
///
/// The property names are the keys of the JSON document. Sizes are in bytes, and times in seconds.
package struct HostFacts: Hashable, Sendable, Encodable {
  package var hostname: String
  package var machineID: String
  package var bootID: String
  package var system: System
  package var machine: Machine
  package var memory: Space
  package var swap: Space
  package var rootDisk: Space
  package var network: Network
  package var uptime: Int?
  package var clock: Clock
  package var timezone: String?
  package var systemd: Systemd?
  /// The k3s installation, or nil if the host has neither the k3s binary nor a k3s service.
  package var k3s: K3s?
  package var login: Login
  /// The JSON keys omitted because reading them requires root, or nil if the facts were read as root.
  package var needsRoot: [String]?

  /// The operating system, as os-release describes it.
  package struct System: Hashable, Sendable, Encodable {
    package var id: String?
    package var version: String?
    package var name: String
    package var kernel: String
  }

  package struct Machine: Hashable, Sendable, Encodable {
    package var architecture: String
    /// The virtualisation type, or `none` on bare metal.
    package var virtualisation: String?
    package var cpus: Int?
  }

  /// The total and available size of memory, swap or a disk.
  package struct Space: Hashable, Sendable, Encodable {
    package var total: Int?
    package var available: Int?

    /// Creates a value from sizes in KiB.
    fileprivate init(kibibytes total: Int?, _ available: Int?) {
      self.total = total.map { $0 << 10 }
      self.available = available.map { $0 << 10 }
    }
  }

  package struct Network: Hashable, Sendable, Encodable {
    /// A default route.
    package struct Route: Hashable, Sendable, Encodable {
      package var interface: String
      package var gateway: String?
      /// The source address of the route.
      package var address: String?
    }

    /// All addresses, as `hostname -I` prints them.
    package var addresses: [String]
    /// The addresses of each non-loopback interface, with their prefix lengths.
    package var interfaces: [String: [String]]
    package var defaultRoutes: [Route]
  }

  package struct Clock: Hashable, Sendable, Encodable {
    /// The host's time, in seconds since 1970.
    package var time: Int
    /// The number of seconds that the host's clock is ahead of the operator's clock, excluding request latency.
    package var offset: Int?
  }

  package struct Systemd: Hashable, Sendable, Encodable {
    package var version: String
    /// The system state, such as `running`, `degraded` or `starting`.
    package var state: String?
  }

  package struct K3s: Hashable, Sendable, Encodable {
    package struct Service: Hashable, Sendable, Encodable {
      /// The state that systemd reports, such as `active` or `failed`.
      package var state: String
      package var enabled: Bool
    }

    package var version: String?
    package var sha256: String?
    /// The services that are running, enabled or failed, by unit name.
    package var services: [String: Service]
    package var datastore: String?
    package var etcdHealthy: Bool?
  }

  package struct Login: Hashable, Sendable, Encodable {
    package var user: String
    /// The user that runs helix-infra's commands.
    package var runsAs: String
    /// The privilege escalation program: `sudo` or `doas`.
    package var through: String?
  }
}

extension HostFacts {
  /// The facts to request from a host.
  package static let requests = [
    MachineFacts.fact.request, SystemFacts.fact.request, ClockReading.fact.request,
    InstalledBinary.fact.request, K3sHostState.fact.request,
  ].map { $0.optional(as: .root) }

  /// The facts to request if the login user cannot become root.
  ///
  /// `K3sHostState` is omitted, because it reads root's files and runs kubectl.
  package static let requestsWithoutRoot = [
    MachineFacts.fact.request, SystemFacts.fact.request, ClockReading.fact.request,
    InstalledBinary.fact.request, K3s.services.request,
  ].map { $0.optional(as: .never) }

  /// Returns the reason that `requests` could not run as root; nil if they ran.
  package static func rootFailure(in answers: [FactID: FactAnswer]) -> Diagnostic? {
    answers[MachineFacts.fact.request.id]?.failure
  }

  /// Parses a host's responses.
  ///
  /// - Throws: a `Diagnostic` if a response cannot be parsed.
  package init(_ answers: [FactID: FactAnswer]) throws(Diagnostic) {
    let user: Become = Self.rootFailure(in: answers) == nil ? .root : .never
    func read<Value>(_ fact: Fact<Value>) throws(Diagnostic) -> Value {
      let answer = answers[fact.request.id.qualified(by: user)]
      if let failure = answer?.failure { throw failure }
      return try fact.parse(answer ?? FactAnswer(status: 127, output: ""))
    }
    let machine = try read(MachineFacts.fact)
    let system = try read(SystemFacts.fact)
    let clock = try read(ClockReading.fact)
    hostname = machine.hostname
    machineID = machine.machineID
    bootID = machine.bootID
    self.system = System(
      id: system.distribution, version: system.release, name: machine.system,
      kernel: system.kernel)
    self.machine = Machine(
      architecture: machine.architecture, virtualisation: system.virtualisation, cpus: system.cpus)
    memory = Space(kibibytes: machine.memoryKiB, system.availableMemory)
    swap = Space(kibibytes: system.totalSwap, system.freeSwap)
    rootDisk = Space(kibibytes: system.totalRoot, system.freeRoot)
    network = Network(
      addresses: machine.addresses, interfaces: system.network.addresses,
      defaultRoutes: system.network.defaultRoutes)
    uptime = system.uptime
    self.clock = Clock(
      time: clock.hostTime, offset: clock.localInterval == nil ? nil : clock.offset())
    timezone = system.timezone
    systemd = system.systemdVersion.map { Systemd(version: $0, state: system.systemdState) }
    login = system.login
    guard user == .never else {
      k3s = K3s(try read(InstalledBinary.fact), try read(K3sHostState.fact))
      return
    }
    needsRoot = ["k3s.datastore", "k3s.etcdHealthy"]
    var binary: InstalledBinary?
    do throws(Diagnostic) {
      binary = try read(InstalledBinary.fact)
    } catch {
      needsRoot? += ["k3s.sha256", "k3s.version"]
    }
    let services = try read(K3s.services)
    guard binary != nil || !services.isEmpty else { return }
    k3s = K3s(version: binary?.version?.description, sha256: binary?.sha256, services: services)
  }
}

extension HostFacts.K3s {
  /// The fact that reads the k3s services without root privileges.
  ///
  /// The k3s install script names its services `k3s` or `k3s-NAME`.
  fileprivate static let services = Fact<[String: Service]>(
    "k3s-services",
    command: """
      systemctl list-unit-files --no-legend k3s.service 'k3s-*.service' | while read -r unit state _; do
        echo "service ${unit%.service} $(systemctl is-active "$unit") $state"
      done
      """,
    parse: { answer in
      var services: [String: Service] = [:]
      for line in FactLines(answer.output).all("service") {
        let words = line.split(separator: " ").map(String.init)
        guard words.count == 3 else { continue }
        let service = Service(state: words[1], enabled: words[2].hasPrefix("enabled"))
        if service.enabled || service.state != "inactive" { services[words[0]] = service }
      }
      return services
    },
    summary: { $0.keys.sorted().joined(separator: ", ") })

  fileprivate init?(_ binary: InstalledBinary?, _ state: K3sHostState) {
    services = [:]
    for unit in state.units.values
    where unit.isEnabled || !["inactive", "unknown"].contains(unit.activeState) {
      services[unit.name] = Service(state: unit.activeState, enabled: unit.isEnabled)
    }
    guard binary != nil || !services.isEmpty else { return nil }
    version = binary?.version?.description
    sha256 = binary?.sha256
    datastore = state.datastore?.rawValue
    etcdHealthy = state.etcdIsHealthy
  }
}
