package import HelixModel

/// A release file whose lookup may fail without ending the command.
package enum OptionalArtifact: Sendable, Hashable {
  /// A change is refused without the file; `Observation.artifactErrors` has the cause.
  case forChange(ArtifactReference)
  /// The lookup is brief, and only fills `Observation.missingArtifacts`.
  case forWarning(ArtifactReference)
}
