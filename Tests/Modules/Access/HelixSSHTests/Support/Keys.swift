import TestSupport

/// Runs a local program and returns its stdout followed by its stderr.
@discardableResult
func runLocally(_ command: String...) throws -> String {
  let ran = try run(command[0], Array(command.dropFirst()))
  return ran.output + ran.errors
}

/// Generates a key pair and returns the path of the private key.
func makeKey(
  in folder: ScratchFolder, _ name: String, type: String = "ed25519", passphrase: String = ""
) throws -> String {
  // An RSA key of the default size takes seconds to generate.
  let size = type == "rsa" && !isLongRun ? ["-b", "2048"] : []
  _ = try run(
    "/usr/bin/ssh-keygen",
    size + ["-q", "-t", type, "-N", passphrase, "-C", name, "-f", folder.file(name)])
  return folder.file(name)
}
