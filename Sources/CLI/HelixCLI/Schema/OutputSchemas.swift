internal import HelixInventory

/// The JSON Schemas for the `--json` output of commands.
enum OutputSchemas {
  /// The schema of a saved plan; see docs/reference/formats.md#json-output.
  static let plan = JSONSchema.object([
    "format": .constant("helix-infra/plan"),
    "writtenBy?": .string("the version and commit of helix-infra"),
    "request": .object([
      "inventory": .string(), "playbooks": .reference("texts"), "limit?": .string(),
      "targets": .reference("texts"), "tags": .reference("texts"),
      "skipTags": .reference("texts"), "extraVariables": .reference("texts"),
      "lost?": .reference("texts", "nodes that are permanently lost (--lost)"),
      "newCluster?": .bool(
        "whether to replace a lost cluster with an empty one (--new-cluster)"),
    ]),
    "sources": .mapping(
      of: .string(pattern: "^[0-9a-f]{64}$"),
      "the SHA-256 of every input file, and an identifier of the fingerprint key"),
    "credentials?": .mapping(
      of: .string(pattern: "^[0-9a-f]{64}$"),
      "the fingerprint of each -e variable that apply needs again"),
    "hosts": .reference("texts"),
    "summary": .mapping(
      of: .integer(from: 0), "the number of changes by action; heldBack counts deferred changes"
    ).and(
      .requiringProperties("create", "update", "replace", "delete", "heldBack", "refused")),
    "plan": .object([
      "format": .exactly(2), "changes": .list(of: .reference("change")),
      "graph": .list(
        of: .reference("step"), "the steps, in dependency order"),
      "quorum?": .reference("quorum"), "warnings": .list(of: .reference("diagnostic")),
      "cluster?": .string("the name of the inventory's cluster"),
    ]),
  ]).document(
    title: "helix-infra plan, format 2",
    definitions: [
      "texts": .list(of: .string()),
      "change": .object([
        "address": .string("the resource address, as host/type:name"),
        "action": .enumeration(["create", "update", "replace", "delete", "none"]),
        "fields": .list(
          of: .object([
            "name": .string(), "before?": .string(), "after?": .string(),
            "diff?": .string("a unified diff"),
            "isGenerated?": .bool("the field is a file that helix-infra generates or downloads"),
            "note?": .string("the difference in words"),
          ])), "reason": .string(),
        "disruption?": .string("the service interruption that the change causes"),
        "losses?": .list(
          of: .object([
            "subject": .string("the owner of the data, such as a claim"),
            "effect": .enumeration(["deleted", "stranded", "at-risk"]),
          ]), "the data that the change destroys"),
        "bundle?": .string("the component that this change installs together with other changes"),
        "origin?": .enumeration(
          ["files", "host"],
          """
          where the resource changed since the last apply. files: in the inventory or playbooks; \
          host: on the host (drift). Absent if unknown
          """
        ),
        "standing": .oneOf([
          .constant("planned"),
          .openObject(["heldBack": .reference("diagnostic", "why the change is deferred")]),
          .openObject(["refused": .reference("diagnostic", "why the change is refused")]),
        ]),
        "relied": .list(
          of: .mapping(of: .string()).and(.requiringProperties("host", "fact", "summary")),
          "the facts that the change is based on; a saved plan is refused if any of them has changed"
        ),
        "steps": .reference("texts"),
      ]),
      "quorum": .object(
        [
          "seats": .list(
            of: .mapping(of: .string()).and(.requiringProperties("host", "node")),
            "the servers, with their host and node names"),
          "script": .string("a read-only POSIX shell script"),
          "patience": .integer("how long to wait for quorum, in seconds", from: 0),
        ], "the etcd health check that runs before each step that needs quorum"),
      "instructions": .list(
        of: .object([
          "run?": .string(), "launch?": .openObject(), "reboot?": .openObject(),
          "feed?": .openObject(), "write?": .openObject(), "install?": .openObject(),
          "upload?": .openObject(), "download?": .openObject(), "wait?": .openObject(),
          "learn?": .openObject(), "fetch?": .openObject(), "linode?": .openObject(),
        ]).withSingleProperty),
      "step": .object([
        "id": .string("address#name"), "title": .string(), "host?": .string(),
        "after": .reference("texts", "steps that must succeed before this step starts"),
        "toleratesDeferralOf?": .reference(
          "texts", "steps of after that do not block this step if the run defers them"),
        "follows": .reference(
          "texts", "steps that must finish, successfully or not, before this step starts"),
        "spends?": .string(
          """
          the step's effect on etcd. voter:HOST: it may stop the member on HOST; membership: it \
          adds or removes a member; removal: it removes a permanently lost member
          """,
          pattern: "^(voter:.+|membership|removal)$"),
        "brings?": .string("the server whose etcd member is healthy after the step succeeds"),
        "timeout": .integer("seconds", from: 1),
        "watch?": .integer("the seconds for which the step watches a canary", from: 1),
        "question?": .string("the prompt that the step shows during apply"),
        "user?": .object(
          [
            "name?": .string("absent for the login user"),
            "isFenced": .bool(),
          ], "the user that runs the step; absent for root"),
        "instructions": .reference("instructions"),
        "undo": .reference(
          "instructions", "the rollback instructions, which run if an instruction fails"),
      ]),
      "diagnostic": diagnostic,
    ])

  private static let overview: JSONSchema = .openObject([
    "arguments": .string("the playbooks and the options that select the work"),
    "git?": .openObject([
      "commit": .string(), "isDirty": .bool("the repository has uncommitted changes"),
    ]),
    "changes": .list(
      of: .openObject([
        "action": .string(), "resource": .string(), "detail": .string(),
        "hosts": .list(of: .string(), "the first 10 of hostCount hosts"), "hostCount": .integer(),
      ]), "the first 30 of changeCount planned changes"),
    "changeCount": .integer(),
  ])

  /// The schema of one line of `apply --json`; see docs/reference/formats.md#json-output.
  static let events = JSONSchema.openObject([
    "version?": .exactly(1), "time?": .string(),
    "event": .enumeration(
      [
        "host-asked", "host-answered", "host-silent", "run-started", "step-waiting", "step-started",
        "instruction-started", "note", "uploading", "step-ended", "run-stopping", "run-ended",
      ],
      """
      the event type. host-asked: fact gathering started on a host; host-answered: it finished; \
      host-silent: the host is unreachable
      """
    ),
  ])
  .and(
    .all([
      conditionalSchema(
        "run-started",
        [
          "changes": .mapping(of: .integer()), "steps": .integer(), "parallelism": .integer(),
          "command?": .string(), "user?": .string(), "hosts?": .list(of: .string()),
          "cluster?": .string("the name of the inventory's cluster"), "overview?": overview,
        ]),
      conditionalSchema(
        "step-waiting",
        [
          "step": .string(), "title": .string(), "host?": .string(),
          "words": .string("why the step is waiting"), "after?": dependencies, "voters?": voters,
        ]),
      conditionalSchema(
        "step-started",
        [
          "step": .string(), "title": .string(), "host?": .string(),
          "after?": dependencies,
          "spends?": .string("the step's effect on etcd, as in a plan"),
          "watch?": .integer("the seconds for which the step watches a canary", from: 1),
          "voters?": voters,
        ]),
      conditionalSchema(
        "note", ["isStatus?": .bool("the note only reports what the step is doing now")]),
      conditionalSchema(
        "uploading",
        ["step": .string(), "file": .string(), "sent": .integer(), "total": .integer()]),
      conditionalSchema(
        "step-ended",
        [
          "step": .string(), "outcome": outcome, "seconds": .number(),
          "diagnostic?": .openObject(), "voters?": voters,
          "blame?": .string("the failed step that caused this step to be skipped"),
        ]),
      conditionalSchema(
        "run-ended",
        [
          "verdict": .enumeration(
            ["done", "failed", "partly-done", "interrupted"],
            """
            the result of the run. done: success; failed: a step failed and none succeeded; \
            partly-done: some changes failed or were deferred; interrupted: the run was stopped \
            early
            """
          ),
          "steps": .mapping(of: .integer()), "seconds": .number(),
          "leftOut?": .list(
            of: .openObject(["host": .string(), "reason?": .string()]),
            "hosts that were skipped, or whose changes were deferred"),
          "takenBack?": .list(of: .string(), "hosts on which a change was rolled back"),
          "isPhase?": .bool("true if only a phase of a failover command has ended"),
        ]),
    ])
  )
  .document(title: "helix-infra event, version 1")

  /// The schema of one line of `exec --json`; see docs/reference/formats.md#json-output.
  static let exec = JSONSchema.object([
    "host": .string(), "seconds": .number(from: 0),
    "status?": .integer(
      "the exit status; 128 + n if signal n killed the command", from: 0, to: 255),
    "stdout?": .string(),
    "stderr?": .string(), "truncated?": .bool("the output was truncated"),
    "unreachable?": .reference(
      "diagnostic", "why the command could not be started on the host, or its result is unknown"),
  ])
  .and(
    .oneOf([
      .requiringProperties("status", "stdout", "stderr", "truncated"),
      .requiringProperties("unreachable"),
    ])
  )
  .document(
    title: "helix-infra exec, one host",
    definitions: [
      "diagnostic": diagnostic
    ])

  /// The schema of `facts --json`; see docs/reference/formats.md#json-output.
  static let facts = JSONSchema.object([
    "format": .constant("helix-infra/facts"), "version": .exactly(1),
    "hosts": .mapping(of: .oneOf([.reference("facts"), .reference("silence")])),
  ]).document(
    title: "helix-infra facts, version 1",
    definitions: [
      "bytes": .integer("bytes", from: 0),
      "space": .object(["total?": .reference("bytes"), "available?": .reference("bytes")]),
      "silence": .object(["unreachable": .reference("diagnostic")]),
      "diagnostic": diagnostic,
      "facts": .object([
        "hostname": .string(), "machineID": .string(), "bootID": .string(),
        "system": .object([
          "id?": .string("ID in /etc/os-release"),
          "version?": .string("VERSION_ID in /etc/os-release"),
          "name": .string("PRETTY_NAME in /etc/os-release"), "kernel": .string(),
        ]),
        "machine": .object([
          "architecture": .string("the output of uname -m"),
          "virtualisation?": .string("the output of systemd-detect-virt; none on bare metal"),
          "cpus?": .integer(from: 1),
        ]), "memory": .reference("space"), "swap": .reference("space"),
        "rootDisk": .reference("space"),
        "network": .object([
          "addresses": .list(of: .string()),
          "interfaces": .mapping(
            of: .list(of: .string()), "addresses in CIDR notation by interface, excluding loopback"),
          "defaultRoutes": .list(
            of: .object([
              "interface": .string(), "gateway?": .string(),
              "address?": .string("the source address"),
            ])),
        ]), "uptime?": .integer("seconds", from: 0),
        "clock": .object([
          "time": .integer("Unix time in seconds"),
          "offset?": .integer("seconds that the host's clock is ahead of this machine's"),
        ]), "timezone?": .string(),
        "systemd?": .object(["version": .string(), "state?": .string()]),
        "k3s?": .object([
          "version?": .string(), "sha256?": .string(pattern: "^[0-9a-f]{64}$"),
          "services": .mapping(of: .object(["state": .string(), "enabled": .bool()])),
          "datastore?": .enumeration(["etcd", "sqlite"]), "etcdHealthy?": .bool(),
        ]),
        "login": .object([
          "user": .string(), "runsAs": .string(),
          "through?": .enumeration(["sudo", "doas"], "the privilege escalation method"),
        ]),
        "needsRoot?": .list(
          of: .string(), "the keys that are missing because the login user cannot become root"),
      ]),
    ])

  /// The schema of `simulate --json`; see docs/guides/plan-and-apply.md#simulate-failures.
  static let simulate = JSONSchema.object([
    "format": .constant("helix-infra/simulation"), "runs": .integer(from: 1),
    "seed": .integer("the seed of the first run; each later run adds 1"), "steps": .integer(),
    "outcomes": .mapping(
      of: .integer(), "the number of runs by result: done, partly-done, failed or interrupted"),
    "fewestVoters?": .mapping(
      of: .integer(),
      "the worst case for etcd. up: voting members that were running; of: all voting members"
    ).and(.requiringProperties("up", "of")),
    "violations": .list(
      of: .openObject(["seed": .integer(), "text": .string()]),
      "violated safety rules; empty when there are none"),
    "story": .openObject(
      [
        "seed": .integer(),
        "moments": .list(of: .openObject(["seconds": .number(), "text": .string()])),
        "ends": .list(
          of: .openObject([
            "step": .string(), "title": .string(),
            "outcome": outcome,
            "reason?": .string(),
          ])),
      ],
      "the trace of the first run that violated a safety rule, or else of the run with the fewest etcd members up"
    ),
  ]).document(title: "helix-infra simulation")

  /// The schema of `etcd list --json`.
  static let snapshots = JSONSchema.object([
    "format": .constant("helix-infra/snapshots"), "version": .exactly(1),
    "snapshots": .list(
      of: .object([
        "name": .string("the name to pass to etcd restore"),
        "server?": .string("the server that stores the snapshot; absent for a snapshot in S3"),
        "location": .string("a path on the server, or s3://…"), "bytes": .integer(from: 0),
        "saved": .string(format: "date-time"),
        "token": .enumeration(
          ["matches", "other", "unknown"],
          """
          whether the current token decrypts the snapshot. matches: it does; other: the snapshot \
          was saved with a different token; unknown: this cannot be determined
          """
        ),
      ]), "newest first"),
  ]).document(title: "helix-infra snapshots, version 1")

  /// The schema of `pool list --json`.
  static let pools = JSONSchema.object([
    "format": .constant("helix-infra/pools"), "version": .exactly(1),
    "pools": .list(
      of: .object([
        "name": .string(), "type": .string(), "region": .string(), "minimum": .integer(from: 0),
        "maximum": .integer(from: 1),
        "hourlyCost": .number("the hourly cost of all Linodes in the pool, in US dollars"),
        "machines": .list(
          of: .object([
            "name": .string("the label of the Linode, which is also its node name"),
            "status": .string("the status that the Linode API reports"),
            "node": .enumeration(
              ["ready", "not-ready", "none", "unknown"],
              "the status of the Kubernetes node. none: it has not registered yet; unknown: no server is reachable"
            ),
          ])),
      ])),
  ]).document(title: "helix-infra pools, version 1")

  /// The schema of an error, warning or note in any document.
  static let diagnostic = JSONSchema.object([
    "severity": .enumeration(["error", "warning", "note"]), "summary": .string(),
    "reason?": .string(),
    "remedy?": .string(), "place?": .openObject().withSingleProperty, "evidence?": .openObject(),
  ])

  private static let dependencies = JSONSchema.list(
    of: .string(), "the steps that had to succeed or finish first")

  private static let voters = JSONSchema.openObject(
    [
      "healthy": .integer("healthy members that no running step can stop", from: 0),
      "changing": .integer("members that were healthy, and that a running step can stop", from: 0),
      "total": .integer(from: 0),
    ], "the voting members of etcd, according to the last quorum check and the steps since then")

  /// The schema of a step's outcome.
  private static let outcome = JSONSchema.enumeration(
    [
      "done", "failed", "skipped", "interrupted", "not-begun",
    ],
    """
    the result of the step. done: it succeeded; skipped: a step that it depends on failed; \
    not-begun: the run was stopped before the step started
    """
  )

  /// Returns a conditional schema with the additional properties of one event type.
  private static func conditionalSchema(_ event: String, _ properties: [String: JSONSchema])
    -> JSONSchema
  {
    .when("event", is: .constant(event), .properties(properties))
  }
}
