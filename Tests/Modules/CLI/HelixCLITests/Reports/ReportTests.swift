import Foundation
import HelixModel
import HelixPlan
@testable import HelixRun
import ResourceTestSupport
import TestSupport
import Testing

private let hasChromium =
  (try? run("sh", ["-c", "command -v chromium-headless-shell"]))?.status == 0

@Suite(
  "reports in a browser", .enabled(if: hasChromium, "chromium-headless-shell is not installed"))
struct ReportTests {
  /// An HTML injection payload for host names.
  ///
  /// It has no slashes, because host names cannot contain them.
  private static let htmlInjection = #""'><img src=x onerror=alert(1)><script>alert(2)&amp;<!--"#
  private static let hostileContent =
    #"</span></pre></details></script><img src=//example.invalid/x onerror=alert(1)>&lt;<!--"#

  /// The browser action that returns the lowest text contrast ratio on the page.
  ///
  /// WCAG 2 requires at least 4.5.
  private static let lowestContrastAction = """
    eval:(() => {
      const channels = (colour) => colour.match(/[\\d.]+/g).map(Number);
      const luminance = (colour) => channels(colour).slice(0, 3).map((value) => value / 255)
        .map((value) => value <= 0.04045 ? value / 12.92 : ((value + 0.055) / 1.055) ** 2.4)
        .reduce((sum, value, index) => sum + value * [0.2126, 0.7152, 0.0722][index], 0);
      const background = (element) => {
        const colour = getComputedStyle(element).backgroundColor;
        return channels(colour)[3] === 0 ? background(element.parentElement) : colour;
      };
      return Math.min(...[...document.querySelectorAll("main *")]
        .filter((element) => [...element.childNodes].some((node) => node.data?.trim()))
        .map((element) => [getComputedStyle(element).color, background(element)].map(luminance))
        .map((pair) => (Math.max(...pair) + 0.05) / (Math.min(...pair) + 0.05)));
    })()
    """
  private static let overflowCheckAction = "eval:document.documentElement.scrollWidth > innerWidth"

  private let folder: ScratchFolder

  init() throws { folder = try ScratchFolder() }

  private var helix: HelixCommand { HelixCommand(in: URL(filePath: folder.path)) }

  /// Runs browser actions on a report and returns their results.
  ///
  /// Also checks that the page makes no network requests and logs nothing.
  private func browse(_ source: String, _ actions: String...) throws -> [String] {
    struct Result: Decodable { let values, requests, problems: [String] }
    let written = try helix("report", source, "--out", "page.html")
    try #require(written.status == 0, "\(written.all)")
    let browser = repository.appending(path: "Tests/Support/Browser/browse").path
    let ran = try run("timeout", ["600", browser, folder.file("page.html")] + actions)
    try #require(ran.status == 0, "\(ran.all)")
    let result = try JSONDecoder().decode(Result.self, from: Data(ran.output.utf8))
    #expect(result.requests == [] && result.problems == [])
    return result.values
  }

  /// Returns a browser action that reads the visible text of the elements matching `selector`.
  private func visibleTextAction(_ selector: String) -> String {
    "eval:[...document.querySelectorAll('\(selector)')].filter((e) => e.checkVisibility()).map((e) => e.textContent).join('|')"
  }

  /// Returns a browser action that counts the elements matching `selector`.
  private func countAction(_ selector: String) -> String {
    "eval:document.querySelectorAll('\(selector)').length"
  }

  @Test("a plan report shows the summary, interruptions and coloured diffs")
  func plan() throws {
    try folder.write(ExampleRollout(nodes: 3).savedPlanText(), to: "next.plan")
    let values = try browse(
      "next.plan", visibleTextAction("#summary p"), visibleTextAction("#interruptions li"),
      visibleTextAction(".group .name"),
      visibleTextAction(".group:first-of-type pre .removed, .group:first-of-type pre .added"),
      "eval:new Set(['.added', '.removed', '.content'].map((name) => getComputedStyle(document.querySelector('pre ' + name)).color)).size"
    )
    #expect(
      values == [
        "Plan: 0 to create, 6 to update, 0 to replace, 0 to delete."
          + "|Estimate: 3 restarts, 1 canary watch of 60 s, about 3 min (default step times).",
        "restarts k3s on master-1 … master-3", "master-1 … master-3 (3 hosts)",
        "-  - max-pods=110|+  - max-pods=200", "3",
      ])
  }

  @Test(
    "a user can find and expand one of 200 hosts with only the keyboard",
    arguments: ["next.plan", "run.jsonl"])
  func keyboard(source: String) throws {
    let rollout = try ExampleRollout(nodes: 200)
    try folder.write(rollout.savedPlanText(), to: "next.plan")
    try folder.write(ExampleRollout.record(rollout.events()), to: "run.jsonl")
    let tabs = source == "run.jsonl" ? "key:Tab" : "width:1200"
    // The plan has one open section for all hosts, and the run has a closed lane for each.
    let (groups, open, name) =
      source == "run.jsonl"
      ? (200, 0, "worker-157") : (1, 1, "master-1 … master-3, worker-1 … worker-197 (200 hosts)")
    let values = try browse(
      source, countAction(".group"), countAction(".group[open]"), "key:Tab", "type:WORKER-157",
      visibleTextAction(".group .name"),
      visibleTextAction("#matches"), countAction(".group[open]"), tabs, "key:Tab", "key:Enter",
      countAction(".group[open]"),
      "eval:document.activeElement.querySelector('.name').textContent", "width:400",
      Self.overflowCheckAction)
    #expect(
      values == ["\(groups)", "\(open)", name, "1 of \(groups) match", "1", "0", name, "false"])
  }

  @Test("a run report shows a timeline per node, the critical path and etcd membership")
  func timeline() throws {
    try folder.write(ExampleRollout.record(ExampleRollout(nodes: 5).events()), to: "run.jsonl")
    let bar = """
      eval:(() => {
        const bar = document.querySelectorAll('.group')[1].querySelector('i.critical');
        const seconds = (pixels) => Math.round(pixels / bar.parentElement.offsetWidth * 221);
        return [seconds(bar.offsetLeft), seconds(bar.offsetWidth)];
      })()
      """
    let values = try browse(
      "run.jsonl", visibleTextAction(".lane .name"), countAction(".track i.critical"), bar,
      "key:Tab",
      "key:Tab",
      "key:Enter",
      visibleTextAction("#voters tr:nth-child(2) td"), countAction("#failures"),
      visibleTextAction(".level"),
      "eval:[...document.querySelectorAll('#voters .healthy')].pop().getBoundingClientRect().right > document.querySelector('#voters .track').getBoundingClientRect().right"
    )
    #expect(
      values == [
        "etcd, 3 members|master-1|master-2|master-3|worker-1|worker-2", "6", "81,20",
        "1.0s|2 of 3 members healthy, 1 being changed; quorum is 2", "0", "1|2|3", "true",
      ])
  }

  @Test("escapes untrusted text and has sufficient contrast in both colour schemes")
  func hostile() throws {
    let rollout = try ExampleRollout(
      nodes: 4, content: "+\(Self.hostileContent)\u{202E}", suffix: Self.htmlInjection)
    try folder.write(rollout.savedPlanText(), to: "next.plan")
    try folder.write(
      ExampleRollout.record(rollout.events(.rollback, log: Self.hostileContent)), to: "run.jsonl")
    for source in ["next.plan", "run.jsonl"] {
      let page = "eval:getComputedStyle(document.body).backgroundColor"
      let values = try browse(
        source, visibleTextAction(".group .name"), visibleTextAction("pre"),
        countAction("img, [onerror], main script"),
        Self.overflowCheckAction,
        "scheme:light", page, Self.lowestContrastAction, "scheme:dark", page,
        Self.lowestContrastAction)
      #expect(values[0].hasPrefix("master-1\(Self.htmlInjection)"))
      #expect(values[0].contains("worker-1\(Self.htmlInjection)"))
      #expect(values[1].contains(Self.hostileContent) && !values[1].contains("\u{202E}"))
      #expect(values[2...3] == ["0", "false"])
      #expect(values[4] != values[6])
      #expect([values[5], values[7]].allSatisfy { Double($0) ?? 0 >= 4.5 }, "\(values[4...])")
    }
    #expect(
      try browse(
        "run.jsonl", visibleTextAction("#failures h3 span"), countAction(".track .rolled-back"))
        == [
          "rolled back at 1m21s", "1",
        ])
  }

  @Test("no bar covers the label of a parallel step")
  func parallelSteps() throws {
    let steps = ["a", "b", "c"].map { StepID(ResourceAddress(host: "web", kind: $0), "write") }
    let starts = steps.map {
      (0.0, Event.stepStarted(.init(step: $0, title: "write", host: "web")))
    }
    let ends = zip([0.1, 40, 50], steps).map {
      ($0, Event.stepEnded(.init(step: $1, outcome: .done, seconds: $0)))
    }
    try folder.write(ExampleRollout.record(starts + ends), to: "run.jsonl")
    let boxes = "[...document.querySelectorAll('.group i')].map((e) => e.getBoundingClientRect())"
    let lane = "document.querySelector('.group summary').getBoundingClientRect()"
    #expect(
      try browse(
        "run.jsonl",
        "eval:\(boxes).filter((a, i, all) => i == 0 || a.top >= all[i - 1].bottom).length",
        "eval:\(boxes).every((box) => box.bottom <= \(lane).bottom)") == ["3", "true"])
  }

  @Test("shows the unfinished step of a killed run")
  func killedRun() throws {
    let record = try ExampleRollout.record(
      ExampleRollout(nodes: 3).events().filter { $0.time < 90 })
    try folder.write(record + #"{"event":"no"#, to: ".helix-infra/runs/20261121T054532Z-1.jsonl")
    #expect(
      try browse(
        "last", visibleTextAction("#summary div:first-child dd"), countAction(".track .unfinished"))
        == [
          "aborted", "1",
        ])
  }

  @Test(
    "renders saved plans and run records from earlier releases",
    arguments: [
      ("0.1-06683f4", 2), ("0.1-df6397a0", 7), ("0.1-4621a412", 7), ("0.2-ab208e9d", 4),
      ("0.3-a90082fd", 4),
    ])
  func filesFromEarlierReleases(version: String, hosts: Int) throws {
    let directory = repository.appending(path: "Tests/Released/\(version)")
      .path
    let names =
      "eval:[...document.querySelectorAll('.group .name')].filter((e) => /^(master|worker)-/.test(e.textContent)).length"
    let shown = try browse(
      "\(directory)/run-record.jsonl", names, countAction(".critical, #voters"),
      visibleTextAction("#summary div:first-child dd"))
    #expect(shown[0] == "\(hosts)" && shown[2] == "done")
    // These versions of 0.1 recorded neither dependencies nor votes.
    #expect((shown[1] == "0") == version.hasPrefix("0.1"))
    #expect(
      try browse("\(directory)/saved.plan", visibleTextAction("#interruptions li"))[0].contains(
        "restarts k3s on master-"))
  }

  @Test("a report omits secrets and extra variables, and never overwrites its input file")
  func secrets() throws {
    let fixture = try SecretsFixture(command: withPrivateHostState + [helixInfra])
    try fixture.write("creation_rules: [{ age: \(try fixture.prepare()) }]\n", to: ".sops.yaml")
    try fixture.write(
      "all: { hosts: { localhost: { ansible_connection: local } } }", to: "inventory/hosts.yaml")
    try fixture.writeEncrypted(
      "password: canary-of-a-secret\n", at: "inventory/group_vars/all.sops.yaml")
    let leak = try folder.program("#!/bin/sh\ncat \"$1\" >&2\nexit 1\n", "leak")
    try fixture.write(
      """
      - hosts: localhost
        gather_facts: false
        tasks:
          - copy: { dest: \(folder.file("one")), content: "{{ password }}", validate: "\(leak) %s" }
      """, to: "playbooks/site.yaml")
    let planned = try fixture.helix([
      "plan", "-e", "other=canary-of-a-variable", "--out", "next.plan",
    ])
    try #require(planned.status == 0, "\(planned.all)")
    #expect(try fixture.helix(["apply", "next.plan", "--auto-approve"]).status == 1)
    for source in ["next.plan", "last"] {
      #expect(try fixture.helix(["report", source, "--out", folder.file("page")]).status == 0)
      let page = folder.text(of: "page")
      #expect(page.contains("‹secret ") && !page.contains("canary-of"), "\(page)")
    }
    #expect(try folder.mode(of: "page") == 0o600)
    let saved = try fixture.text("next.plan")
    #expect(try fixture.helix(["report", "next.plan", "--out", "./next.plan"]).status == 64)
    #expect(try fixture.text("next.plan") == saved)
  }
}
