import HelixModel
import TestSupport

/// Stub programs that simulate SELinux labels.
///
/// Labels are stored per inode, so renames and hard links preserve a label but copies do not.
struct FakeSELinux {
  /// The label of a new file.
  static let inheritedLabel = "unconfined_u:object_r:etc_t:s0"
  static let k3sBinaryLabel = "system_u:object_r:container_runtime_exec_t:s0"
  private let folder: ScratchFolder

  /// Creates the stub programs.
  ///
  /// `types` is a shell pattern matching the SELinux types defined by the fake policy.
  init(isEnabled: Bool = true, types: String = "*_t") throws {
    folder = try ScratchFolder()
    let labels = try folder.folder("labels")
    let programs = [
      "selinuxenabled": "exit \(isEnabled ? 0 : 1)",
      "stat": """
      [ "$2" = %C ] || exec /usr/bin/stat "$@"
      [ "$1 $3 $#" = '-c -- 4' ] && inode=$(/usr/bin/stat -c %i "$4") || exit 1
      cat \(labels)/$inode 2>/dev/null || echo \(Self.inheritedLabel)
      """,
      // The hard link keeps the inode from being reused.
      "chcon": """
      case "$# $*" in
      '4 -h -- '*) label=$3 file=$4 ;;
      '7 -u '*' -r '*' -t '*) label=$2:$4:$6:s0 file=$(readlink -f "$7") ;;
      *) echo "chcon: unexpected arguments: $*" >&2; exit 1 ;;
      esac
      case $(echo "$label" | cut -d: -f3) in \(types)) ;; *) echo 'chcon: Invalid argument' >&2; exit 1 ;; esac
      inode=$(/usr/bin/stat -c %i "$file") || exit 1
      ln -fP "$file" \(labels)/$inode.link && echo "$label" >\(labels)/$inode
      """,
      "matchpathcon": """
      case "$*" in
      '-n -m file '*/shadow) echo system_u:object_r:shadow_t:s0 ;;
      '-n -m lnk_file '*/localtime) echo system_u:object_r:locale_t:s0 ;;
      '-n -m file '* | '-n -m lnk_file '*) echo '<<none>>' ;;
      *) exit 1 ;;
      esac
      """,
    ]
    for (name, body) in programs { try folder.program("#!/bin/sh\n\(body)\n", "bin/\(name)") }
  }

  /// Returns the script with the SELinux stubs prepended to its `PATH`.
  func enabled(in script: String) -> String { "PATH=\(folder.file("bin")):$PATH\n\(script)" }

  func label(of path: String) throws -> String {
    String(try run(folder.file("bin/stat"), ["-c", "%C", "--", path]).output.dropLast())
  }

  func setLabel(_ label: String, of path: String) throws {
    _ = try run(folder.file("bin/chcon"), ["-h", "--", label, path])
  }
}
