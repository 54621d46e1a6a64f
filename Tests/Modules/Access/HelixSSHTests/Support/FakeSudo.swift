import HelixModel
import TestSupport

/// A fake of sudo 1.9.16 with pam_faillock.
///
/// Like the real setup, it counts EOF at a password prompt as a failed attempt.
struct FakeSudo {
  let folder: ScratchFolder

  /// Creates the fake sudo script.
  ///
  /// A nil password simulates NOPASSWD. Running as the user `open` never needs a password. If `countsNonInteractive` is
  /// true, a refused `sudo -n` also counts as a failed attempt, as in sudo-rs 0.2.5.
  init(password: String?, countsNonInteractive: Bool = false) throws {
    folder = try ScratchFolder()
    try folder.program(
      """
      #!/bin/sh
      say() { case ${LANGUAGE-} in de*) echo 'sudo: Fehler' ;; *) echo "$1" ;; esac >&2; }
      if [ "$1" = -n ]; then user=$3; shift 4; else prompt=$3 user=$5; shift 6; fi
      [ "$1 $2" = 'sh -c' ] || { say 'sudo: only sh -c is allowed'; exit 1; }
      \(password == nil ? #"exec "$@""# : "")
      [ "$user" != open ] || exec "$@"
      [ -n "${prompt-}" ] || ! \(countsNonInteractive) || echo >>\(folder.file("failures"))
      [ -n "${prompt-}" ] || { say 'sudo: a password is required'; exit 1; }
      for try in 1 2 3; do
        printf %s "$prompt" >&2
        IFS= read -r word || { echo >>\(folder.file("failures")); exit 1; }
        [ "$word" != \(shellQuoted(password ?? "")) ] || exec "$@"
        echo >>\(folder.file("failures"))
        say 'Sorry, try again.'
      done
      exit 1
      """, "sudo")
    try folder.write("", to: "failures")
  }

  var failures: Int { folder.text(of: "failures").utf8.count }
  /// The `PATH` assignment that makes an `SSHServer` use this sudo.
  var path: String { "PATH=\(folder.path):/usr/bin:/bin" }
}
