import HelixPlan
import Testing

@Suite("logins in URLs")
struct URLLoginsTests {
  @Test(
    "hides the whole login, and keeps the host",
    arguments: ["u:p", "u:p@ss", "u:a/b", ":p", "u:1234", "token", #"CORP\nina:it's"#])
  func hidesLogin(login: String) {
    let text = "http://a:80,https://\(login)@b/c me@example.org"
    #expect(URLLogins.hidden(in: text) == "http://a:80,https://‹redacted›@b/c me@example.org")
  }

  @Test(
    "keeps a URL that has no password",
    arguments: [
      "ssh://git@host/a", "https://host/@scope", "https://host:8443/a@v1", "http://[::1]/a@b",
      "docker://pause:3@sha256:ab", "https://…@host", "a@b://",
    ])
  func keepsURL(url: String) { #expect(URLLogins.hidden(in: url) == url) }
}
