import Foundation
import TestSupport
import Testing

@Suite("template warnings")
struct TemplateWarningTests {
  @Test("validate warns about unmatched Jinja tags in the hosts file, cluster.yaml and plays")
  func unmatchedTags() throws {
    let fixture = try SecretsFixture()
    let files: [String: String] = [
      "inventory/hosts.yaml": "all: { hosts: { web-1: { ansible_host: '192.0.2.1{% endif %}' } } }",
      "inventory/cluster.yaml":
        "cluster: home\nk3s: { version: 'v1.29.1+k3s2{% else %}', servers: all, token: { secret: t } }",
      "playbooks/site.yaml": "- { hosts: all, tasks: [{ hostname: { name: 'a{% endfor %}' } }] }",
    ]
    for (path, text) in files { try fixture.write(text, to: path) }
    let result = try fixture.helix(["validate"])
    #expect(result.status == 0, "\(result.all)")
    for tag in ["endif", "else", "endfor"] {
      #expect(result.errors.contains("warning: \"{% \(tag) %}\" has no opening statement"))
    }
  }
}
