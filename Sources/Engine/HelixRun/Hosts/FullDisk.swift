import HelixModel

/// Recognizes a command that failed because a disk of its host is full.
enum FullDisk {
  /// Returns the reason and the fix if the command's error output reports ENOSPC.
  static func diagnosis(_ errors: [String], on host: HostName) -> (reason: String, remedy: Remedy?)?
  {
    // Ignore systemctl's "directory watch" errors: inotify_add_watch(2) also fails with ENOSPC.
    let isFull = errors.contains { $0.contains("No space left on device") && !$0.contains("watch") }
    guard isFull else { return nil }
    return (
      "a disk on \(host) is full",
      "free space or inodes on the host, then run \(.resume); to find the full disk:"
        + " \(.exec("df -h; df -i", on: host))"
    )
  }
}
