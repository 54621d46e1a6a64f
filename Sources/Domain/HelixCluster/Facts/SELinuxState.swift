import HelixModel
import HelixPlan

/// The state of SELinux on a host where it is enabled.
package struct SELinuxState: Sendable, Hashable {
  package let isEnforcing: Bool
  package let hasPolicy: Bool
  /// The policy package, or nil if k3s publishes no policy for the distribution.
  package let policyPackage: SELinuxPolicyPackage?

  /// Reads the output of selinux-state.sh; returns nil if SELinux is disabled.
  init?(_ lines: FactLines) {
    guard lines.has("selinux") else { return nil }
    isEnforcing = lines.has("selinux-enforcing")
    hasPolicy = lines.has("selinux-policy")
    policyPackage = SELinuxPolicyPackage(lines)
  }
}

/// The k3s-selinux package for a distribution, chosen as in k3s install.sh (`setup_selinux`, `install_selinux_rpm`).
package struct SELinuxPolicyPackage: Sendable, Hashable {
  /// The distribution's directory on rpm.rancher.io.
  private let distribution: String
  private var repositoryDirectory = "/etc/yum.repos.d"
  private let installCommandPrefix: String
  /// Whether a reboot is needed, because the package is installed into the next snapshot of an immutable OS.
  package private(set) var needsReboot = false

  fileprivate init?(_ lines: FactLines) {
    let (id, like) = (lines["selinux-id"] ?? "", lines["selinux-like"] ?? "")
    let major = String((lines["selinux-version"] ?? "").prefix { $0 != "." })
    let number = Int(major) ?? 0
    guard id != "debian", !like.contains("debian") else { return nil }
    if like.contains("suse") {
      let isMicro =
        id == "sles" && number >= 16 || ["sle-micro", "sl-micro", "sle-micro-rancher"].contains(id)
        || ["sle-micro", "transactional"].contains(lines["selinux-variant"] ?? "")
      distribution = isMicro ? "slemicro" : "microos"
      repositoryDirectory = "/etc/zypp/repos.d"
      needsReboot = lines.has("selinux-transactional")
      let run = needsReboot ? "transactional-update --no-selfupdate -d run " : ""
      installCommandPrefix =
        "\(run)mkdir -p /var/lib/rpm-state && \(run)zypper --gpg-auto-import-keys install -y"
    } else if id == "fedora" || like == "fedora", lines["selinux-ostree"] != nil {
      distribution = "coreos"
      needsReboot = true
      installCommandPrefix = "rpm-ostree --idempotent install -y"
    } else {
      let isRelease7 = major.isEmpty || major == "7" || id == "amzn" && major == "2"
      let isRelease8 = major == "8" || major == "V10" || number > 36
      distribution = isRelease7 ? "centos/7" : isRelease8 ? "centos/8" : "centos/9"
      installCommandPrefix = lines.has("selinux-dnf") ? "dnf install -y" : "yum install -y"
    }
  }

  /// A shell command that adds the repository and installs the package.
  package var installCommand: String {
    let repository = [
      "[rancher-k3s-common-stable]", "name=Rancher K3s Common (stable)",
      "baseurl=https://rpm.rancher.io/k3s/stable/common/\(distribution)/noarch", "enabled=1",
      "gpgcheck=1", "repo_gpgcheck=0", "gpgkey=https://rpm.rancher.io/public.key",
    ]
    return "printf '%s\\n' \(repository.map(shellQuoted).joined(separator: " "))"
      + " >\(repositoryDirectory)/rancher-k3s-common.repo && \(installCommandPrefix) k3s-selinux"
  }
}
