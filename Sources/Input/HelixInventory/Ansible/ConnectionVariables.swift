internal import HelixModel
internal import HelixTemplates

/// The known `ansible_*` variable names, used to detect misspellings.
enum ConnectionVariables {
  static let loginPasswords = ["ansible_password", "ansible_ssh_pass", "ansible_ssh_password"]
  static let becomePasswords = [
    "ansible_become_password", "ansible_become_pass", "ansible_sudo_pass",
  ]

  /// Variables that helix-infra reads.
  private static let supportedNames = [
    "ansible_host", "ansible_ssh_host", "ansible_port", "ansible_ssh_port", "ansible_user",
    "ansible_ssh_user", "ansible_ssh_private_key_file", "ansible_private_key_file",
    "ansible_ssh_args", "ansible_ssh_common_args", "ansible_ssh_extra_args", "ansible_become",
    "ansible_become_method", "ansible_become_user", "ansible_connection",
    "ansible_host_key_checking", "ansible_ssh_host_key_checking", "ansible_ssh_timeout",
    "ansible_timeout",
  ]

  /// Variables that only `ansible-playbook` reads.
  private static let ansibleOnlyNames = [
    "ansible_python_interpreter", "ansible_shell_type", "ansible_shell_executable",
    "ansible_ssh_executable", "ansible_sftp_extra_args", "ansible_scp_extra_args",
    "ansible_ssh_pipelining", "ansible_pipelining",
    "ansible_ssh_retries", "ansible_ssh_transfer_method", "ansible_become_exe",
    "ansible_become_flags", "ansible_remote_tmp", "ansible_group_priority", "ansible_facts",
    "ansible_distribution", "ansible_hostname", "ansible_fqdn", "ansible_nodename",
    "ansible_os_family", "ansible_architecture", "ansible_managed", "ansible_check_mode",
    "ansible_diff_mode", "ansible_version", "ansible_network_os", "ansible_local", "ansible_env",
    "ansible_all_ipv4_addresses", "ansible_default_ipv4", "ansible_interfaces", "ansible_async_dir",
  ]

  static let addressNames = ["ansible_host", "ansible_ssh_host"]

  /// Variables that cannot be secrets.
  static let nonSecret = Set(supportedNames).subtracting(
    addressNames + ["ansible_user", "ansible_ssh_user"])

  /// The variables that can contain templates.
  ///
  /// `transport` is excluded, because it may be an unrelated user variable.
  static let templatableNames = loginPasswords + becomePasswords + supportedNames + ["host_key"]

  static let all = Set(loginPasswords + becomePasswords + supportedNames + ansibleOnlyNames)

  /// The connection variables, except `ansible_become` and `ansible_become_user`.
  static let loginSettings = Set(loginPasswords + becomePasswords + supportedNames)
    .subtracting(["ansible_become", "ansible_become_user"])
}

/// Renders the templates in connection variables, as Ansible does before connecting.
struct ConnectionTemplates {
  private let sharedVariables: SharedVariables
  private let renderer: Renderer

  init(_ shared: SharedVariables, reader: any SourceReader) {
    self.sharedVariables = shared
    renderer = Renderer(sources: SourceTexts(reader))
  }

  /// Returns a host's rendered variables and any rendering errors.
  ///
  /// The errors matter only if a command connects to the host.
  func renderVariables(_ host: Host) -> (variables: Mapping, problems: [Diagnostic]) {
    var variables = host.variables
    var problems: [Diagnostic] = []
    for name in ConnectionVariables.templatableNames {
      if let given = sharedVariables.extraVariables.entry(name) { variables.set(given) }
      guard var entry = variables.entry(name), let text = entry.value.text,
        TemplatedNode.mayBeTemplate(text)
      else { continue }
      do throws(Diagnostic) {
        entry.value = try renderer.render(entry.value, in: HostScope(host, sharedVariables))
        switch entry.value.value {
        // As in Ansible, an empty value means unset.
        case .text(""): entry.value.value = .null
        case .bool, .integer, .number: entry.value.sourceText = entry.value.value.templateText
        default: break
        }
      } catch {
        problems.append(renderingProblem(name, error))
        // Unset the variable that failed to render, unless it is the address. An unset address would default to the
        // host name, which could resolve to the wrong machine.
        if !ConnectionVariables.addressNames.contains(name) { entry.value.value = .null }
      }
      variables.set(entry)
    }
    return (variables, problems)
  }

  private func renderingProblem(_ name: String, _ problem: Diagnostic) -> Diagnostic {
    var problem = problem
    let use = "it is used by the connection variable \(name)"
    problem.reason = problem.reason.map { "\($0); \(use)" } ?? use
    let flag =
      ConnectionVariables.loginPasswords.contains(name)
      ? "--ask-pass"
      : ConnectionVariables.becomePasswords.contains(name) ? "--ask-become-pass" : nil
    if let flag {
      problem.remedy =
        "set it in an encrypted group_vars file, or remove \(name) and use \(flag)"
    } else if name.hasSuffix("private_key_file"), problem.delegation == .always {
      problem.remedy = "write the path without a function, and use ~/ for the home directory"
    }
    return problem
  }
}
