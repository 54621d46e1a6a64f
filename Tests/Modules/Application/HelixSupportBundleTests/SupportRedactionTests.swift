import Foundation
import HelixApp
import HelixModel
import Testing

@Suite("redaction of logs for a support bundle")
struct SupportRedactionTests {
  private let patternRedactor = TextRedactor(values: [])

  @Test(
    "detects an undeclared credential by its format or key name",
    arguments: [
      ("join K10ab12::server:canary now", "join K10ab12::‹redacted› now"),
      ("K10ab12::abcdef.canary0123456789", "K10ab12::‹redacted›"),
      ("bootstrap abcdef.canary0123456789 used", "bootstrap ‹redacted› used"),
      ("mysql://me:can/a@ry@tcp(db:3306)/k3s", "mysql://‹redacted›@tcp(db:3306)/k3s"),
      ("HTTPS_PROXY=http://me:canary@proxy:3128", "HTTPS_PROXY=http://‹redacted›@proxy:3128"),
      ("name=tailscale,joinKey=canary x", "name=tailscale,joinKey=‹redacted› x"),
      ("k3s --etcd-s3-secret-key canary1 --debug", "k3s --etcd-s3-secret-key ‹redacted› --debug"),
      ("AWS_SECRET_ACCESS_KEY='can ary' x", "AWS_SECRET_ACCESS_KEY='‹redacted›' x"),
      (#"{"password": "can\"ary","a":1}"#, #"{"password": "‹redacted›","a":1}"#),
      (#"msg="{\"token\":\"canary\"}""#, #"msg="{\"token\":\"‹redacted›\"}""#),
      ("Running kubelet --id canary=true --v=2", "Running kubelet --id ‹redacted› --v=2"),
      ("Running kubelet --id=a --canary --v=2", "Running kubelet --id=a‹redacted› --v=2"),
      ("db_pass: canary12", "db_pass: ‹redacted›"),
      ("Authorization: Bearer canary12", "Authorization: Bearer ‹redacted›"),
      ("curl -u me:canary host", "curl -u ‹redacted› host"),
      ("jwt eyJcanarycanary.eyJcanary.canary-x end", "jwt ‹redacted› end"),
      ("AGE-SECRET-KEY-1CANARYCANARY", "‹redacted›"),
      ("id AKIACANARYCANARY1234", "id ‹redacted›"),
      ("data LS0tLS1CRUdJTiBFQyBQUklW+canary/x== end", "data ‹redacted› end"),
      (
        "-----BEGIN EC PRIVATE KEY-----\nk3s[1]: canary\n-----END EC PRIVATE KEY-----\nnext",
        "-----BEGIN EC PRIVATE KEY-----‹redacted›-----END EC PRIVATE KEY-----\nnext"
      ),
      ("canary\n-----END PRIVATE KEY-----", "‹redacted›-----END PRIVATE KEY-----"),
      ("-----BEGIN PRIVATE KEY-----\ncanary", "-----BEGIN PRIVATE KEY-----‹redacted›"),
    ])
  func redactsUnknownCredential(text: String, expected: String) {
    #expect(patternRedactor.redacted(text) == expected)
  }

  /// The causes are those of kubelet and kube-apiserver v1.34.3.
  @Test(
    "redacts a rejected argument and its repetition, however often the message was quoted",
    arguments: [
      ("canary12", #"strconv.ParseInt: parsing "§": invalid syntax"#, "canary12"),
      (#"can\" for \"--ary\\"#, #"time: invalid duration "§""#, #"can\" for \"--ary\\"#),
      ("c@n ary!", "invalid taint spec: §", "c@n ary!"),
      (
        "cana=ry", #"invalid value of §": invalid syntax"#,
        #"cana: ry, err: strconv.ParseBool: parsing "ry"#
      ),
      ("canary", "malformed pair, expect string=bool", ""),
    ], 0...2)
  func rejectedArgument(form: (value: String, cause: String, repeated: String), depth: Int) {
    func line(_ value: String, _ repeated: String) -> String {
      let cause = form.cause.replacing("§", with: repeated)
      var text = #"invalid argument "\#(value)" for "-v, --v" flag: \#(cause)"#
      for _ in 0..<depth {
        text = "err=\"" + text.replacing("\\", with: #"\\"#).replacing("\"", with: #"\""#) + "\""
      }
      return "\(text) \(text)\nnext line"
    }
    #expect(
      patternRedactor.redacted(journal: line(form.value, form.repeated))
        == line("‹redacted›", "‹redacted›"))
  }

  @Test(
    "redacts a truncated argument, but keeps short ones and other messages",
    arguments: [
      (#"invalid argument \"canary"#, #"invalid argument \"‹redacted›"#),
      (#"invalid argument "many" for "--max-pods" flag: "many""#, nil),
      (#"mount: invalid argument "overlay" on "/run": invalid argument "#, nil),
    ] as [(String, String?)])
  func otherInvalidArguments(text: String, expected: String?) {
    #expect(patternRedactor.redacted(text) == expected ?? text)
  }

  @Test(
    "redacts environment values, commands and arguments in a logged container spec",
    arguments: [
      "Env:[]EnvVar{EnvVar{Name:A,Value:§,ValueFrom:nil,},EnvVar{Name:B,Value:§,ValueFrom:nil,},},} start failed",
      "Env:[{Name:A Value:§ ValueFrom:nil} {Name:B Value: ValueFrom:&EnvVarSource{}}]",
      "&Container{Name:db,Image:db:1,Command:[§],Args:[§],WorkingDir:,Ports:",
      "Exec:&ExecAction{Command:[§],},HTTPGet:nil",
    ],
    [
      "x", #"a,b} {c "d' \"e\\"#, "a,ValueFrom:nil,},b],Args:c",
      "a\nk3s[7]: b\nk3s[7]: c",
    ])
  func container(form: String, value: String) {
    let text = patternRedactor.redacted(form.replacing("§", with: "canary\(value)canary"))
    #expect(!text.contains("canary"), "\(text)")
    // Skip the exact comparison if the value contains a closing delimiter. In that case, the start of the line is
    // redacted too.
    if !value.contains("ValueFrom") { #expect(text == form.replacing("§", with: "‹redacted›")) }
  }

  @Test(
    "redacts values in logged objects, hook commands and SQL statements",
    arguments: [
      ("EnvVar{Name:A,Value:§\nnext\nEnvVar{Name:B,Value:§,ValueFrom:nil,}", "a, b"),
      ("first\n§,ValueFrom:nil,},EnvVar{Name:B,Value:,ValueFrom:nil,}", "rest of a value"),
      (#"v1.EnvVar{Name:"A", Value:"§", ValueFrom:(*v1.EnvVarSource)(nil)}"#, #"a\", b"#),
      (#"err="{\"env\":[{\"name\":\"A\",\"value\":\"§\"}]}""#, #"a\\\"},b"#),
      ("HTTPHeader{Name:X-Key,Value:§,},},},TCPSocket:nil", "a,}b"),
      ("Exec lifecycle hook ([§]) for Container db: command '§' exited with 1", "db -p'a'"),
      ("Slow SQL (total time: 1s): INSERT INTO kine : [[§]]\"\nnext", "/a 1 0 [107 56] []"),
      ("Slow SQL (total time: 1s): INSERT INTO kine : [[§\nnext", "/a 1 0 [107 56"),
      ("k3s[7]: §\nEXEC [/a [§]] : INSERT", "107 56 115 0 77 97 100 101"),
      ("k3s[7]: §] []]]", "97 100"), ("Raw:[]uint8{§}", "0x6b, 0x38"),
    ])
  func loggedObject(form: String, value: String) {
    let text = patternRedactor.redacted(form.replacing("§", with: value))
    #expect(text == form.replacing("§", with: "‹redacted›"))
  }

  @Test(
    "redacts a value cut off at the start or end of a journal",
    arguments: [
      "{Name:ndots Value:5}\npanic: kept", "{Name:ndots Value:5}\nk3s.service: kept",
      "canary\ncanary,ValueFrom:nil,}\nI1227 11:00:15.928 kept",
      "E1227 11:00:15.928 kept EnvVar{Name:A,Value:canary\ncanary",
      "EnvVar{Name:A,Value:canary\ntime=\"2026-12-27\" kept",
      "{\"level\":\"info\"} kept\ncanary,ValueFrom:nil,}",
    ], ["", "2026-12-27T11:00:15.928Z k3s[7]: "])
  func truncatedValue(messages: String, prefix: String) {
    let text = patternRedactor.redacted(
      journal: prefix + messages.replacing("\n", with: "\n\(prefix)"))
    #expect(!text.contains("canary") && text.contains("kept"), "\(text)")
  }

  @Test(
    "redacts the rest of a value after journald dropped its first or last line",
    arguments: [
      "E1227 11:00:15.928 EnvVar{Name:A,Value:canary\ncanary\ncanary",
      "canary\ncanary\ncanary,ValueFrom:nil,}",
      "EnvVar{Name:A,Value:a,ValueFrom:nil,}\ncanary\ncanary,ValueFrom:nil,}",
      "EnvVar{Name:A,Value:a\ncanary\nEnvVar{Name:B,Value:b,ValueFrom:nil,}",
      "Container{Name:a,Command:[sh -c a\ncanary",
      "Suppressed 12 messages from k3s.service\ncanary\ncanary",
    ])
  func droppedLine(messages: String) {
    let record = "I1227 11:00:15.928 kept"
    let text = patternRedactor.redacted(journal: "\(record)\n\(messages)\n\(record)")
    #expect(!text.contains("canary"), "\(text)")
    #expect(text.hasPrefix("\(record)\n") && text.hasSuffix("\n\(record)"), "\(text)")
  }

  @Test(
    "does not redact ordinary diagnostic text",
    arguments: [
      "Slow SQL (total time: 1s): SELECT 1", "Command:[] and ports [80 443]",
      "&Container{Name:db,Command:[],Args:[],WorkingDir:,VolumeMount{Name:a,ReadOnly:true,}",
      "unknown command 'x' for k3s",
      "failed to validate token: connection refused",
      "open /var/lib/rancher/k3s/server/token: no such file or directory",
      "--token is required", "--anonymous-auth=false --token-file=/etc/rancher/k3s/token",
      "eviction-hard=nodefs.available<90%", "docker-pullable://rancher/pause@sha256:ab12",
      "https://example.org/users/me@example.org", "token: ‹secret k3s-token›", "token=", "-u", "",
    ])
  func keepsDiagnosticText(text: String) { #expect(patternRedactor.redacted(text) == text) }

  @Test("redacts a known secret that is truncated, escaped by Go, or part of a longer credential")
  func redactsKnownValue() {
    let redactor = TextRedactor(values: [
      ("long", SecretValue("canary-0123456789abcdef")), ("odd", SecretValue(#"a&b"cä<"#)),
      ("phrase", SecretValue("two words")),
    ])
    #expect(redactor.redacted("cut canary-01234567…") == "cut ‹secret long›…")
    #expect(redactor.redacted("canary-0") == "canary-0")
    for escaped in [#"a\u0026b\"cä\u003c"#, #"a&b\"cä<"#, #"a&b\\\"cä<"#] {
      #expect(redactor.redacted("x \(escaped) y") == "x ‹secret odd› y")
    }
    #expect(redactor.redacted("password=1two words end") == "password=‹redacted› end")
  }

  @Test("keeps JSON valid and redacts an unterminated string")
  func json() {
    let redactor = TextRedactor(values: [("pin", SecretValue("12345"))])
    #expect(
      redactor.redacted(json: #"{"n":12345,"a":"pin 12345","b":"token=\"x\" y"}"#)
        == #"{"n":12345,"a":"pin ‹secret pin›","b":"token=\"‹redacted›\" y"}"#)
    #expect(
      redactor.redacted(json: #"["secret:shop/db","secret:hunter2"]"#, except: ["secret:shop/db"])
        == #"["secret:shop/db","secret:‹redacted›"]"#)
    #expect(redactor.redacted(json: #"{"a":"123\"#) == #"{"a":"‹redacted›""#)
  }
}
