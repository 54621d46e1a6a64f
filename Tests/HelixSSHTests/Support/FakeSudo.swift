import HelixModel
import TestSupport

/// A stand-in for sudo 1.9.16 with pam_faillock, which also counts the end of input at a prompt as a failure.
struct FakeSudo {
  let folder: ScratchFolder

  /// Creates the script; a nil password means NOPASSWD, which always applies to the user `open`.
  ///
  /// With `countsNonInteractive`, a refused `sudo -n` is a failure too, as with sudo-rs 0.2.5.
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
