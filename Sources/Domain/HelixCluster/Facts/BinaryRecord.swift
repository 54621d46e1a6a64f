package import HelixModel
package import HelixPlan

/// The checksum of the k3s binary that apply stores on a node, so that plans need not read the file.
package enum BinaryRecord {
  /// A script that hashes the binary and records the result, and exits if the binary is damaged.
  package static let verifyScript = renderScript(
    "\(ScriptLibrary.verifyBinary)\nhelix_verify_binary || exit 1")

  /// The instruction that runs `verifyScript`, for steps that stop k3s some time before it starts again.
  package static let verify = Instruction.run(titled: "verify the k3s binary", verifyScript)

  /// Returns the script that writes a host's record, or nil if the record is current or the host has no binary.
  package static func pendingScript(on host: HostName, in observation: Observation) -> String? {
    let output = observation.answer(InstalledBinary.fact.request.id, on: host)?.output ?? ""
    return FactLines(output).has("unrecorded") ? verifyScript : nil
  }
}
