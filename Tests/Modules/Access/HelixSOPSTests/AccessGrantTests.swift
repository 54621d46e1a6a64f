import HelixModel
import HelixSOPS
import Testing

@Suite("adding a recipient to creation rules")
struct AccessGrantTests {
  private let grant: AccessGrant = AccessGrant(to: "age1new", like: ["age1own"])

  @Test(
    "adds a new recipient once to each creation rule that lists the user's own key",
    arguments: [
      ("- age: age1own # me\n- age: age1x", "- age: age1own,age1new # me\n- age: age1x"),
      ("- { age: age1own }", "- { age: \"age1own,age1new\" }"),
      ("- age: >-\n    age1own,\n    age1x", "- age: >-\n    age1own,age1new,\n    age1x"),
      ("- age:\r\n  - 'age1own'\r", "- age:\r\n  - 'age1own'\r\n  - age1new\r"),
      (
        "- age:\n  - &me age1own\n- age:\n  - *me",
        "- age:\n  - &me age1own\n  - age1new\n- age:\n  - *me\n  - age1new"
      ),
      (
        "- key_groups:\n  - age: [age1x]\n  - age: [age1own]",
        "- key_groups:\n  - age: [age1x]\n  - age: [age1own,age1new]"
      ),
    ])
  func extendsMatchingRules(before: String, after: String) throws {
    let edited = try grant.extending(rules: "creation_rules:\n\(before)\n", file: ".sops.yaml")
    #expect(edited == "creation_rules:\n\(after)\n")
    #expect(try grant.extending(rules: edited, file: ".sops.yaml") == edited)
  }

  @Test("adding a recipient fails if the YAML layout prevents updating a matching creation rule")
  func rejectsUnsupportedLayout() {
    #expect(throws: Diagnostics.self) {
      try grant.extending(
        rules: "keys:\n- &me age1own\ncreation_rules:\n- age: [*me]\n", file: ".sops.yaml")
    }
  }
}
