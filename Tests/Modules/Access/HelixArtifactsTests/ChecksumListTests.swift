import HelixModel
import Testing

@testable import HelixArtifacts

private let sum = String(repeating: "0123456789abcdef", count: 4)
private let otherChecksum = String(repeating: "f", count: 64)

@Suite("checksum lists")
struct ChecksumListTests {
  @Test("parses the checksum of each listed file")
  func parsesChecksums() throws {
    let list = try ChecksumList("\(sum)  k3s\n\(otherChecksum) *k3s-airgap-images-amd64.tar.gz\n")
    #expect(list["k3s"] == sum)
    #expect(list["k3s-airgap-images-amd64.tar.gz"] == otherChecksum)
    #expect(list["k3"] == nil)
    #expect(list.files == ["k3s", "k3s-airgap-images-amd64.tar.gz"])
  }

  @Test(
    "rejects the whole checksum list if one line is malformed",
    arguments: [
      ("", 1), ("\n", 1), ("\(sum)  k3s", 1), ("<html></html>\n", 1), ("\(sum) k3s\n", 1),
      ("\(sum)  k3s\n\n", 2), ("\(sum)  k3s\n\(sum.dropLast())  a\n", 2),
      ("\(sum.uppercased())  k3s\n", 1), ("\(sum)0  k3s\n", 1), ("\(sum)  \n", 1),
      ("\(sum)  ../k3s\n", 1), ("\(sum)  a b\n", 1), ("\\\(sum)  k3s\n", 1),
      ("\(sum)  k3s\r\n", 1), ("\(sum)  k3s\n\(otherChecksum)  k3s\n", 2),
    ])
  func malformedLine(text: String, line: Int) {
    #expect(throws: ChecksumList.ParseError(line: line)) { try ChecksumList(text) }
  }

  @Test("a duplicate line with the same checksum is accepted")
  func duplicateLine() throws {
    #expect(try ChecksumList("\(sum)  k3s\n\(sum)  k3s\n")["k3s"] == sum)
  }
}

@Suite("k3s binaries by architecture")
struct K3sReferenceTests {
  private let version = K3sVersion(major: 1, minor: 29, patch: 1, build: 2)

  @Test(
    "selects the binary and checksum list for each architecture",
    arguments: [
      ("x86_64", "k3s", "sha256sum-amd64.txt"), ("aarch64", "k3s-arm64", "sha256sum-arm64.txt"),
      ("armv7l", "k3s-armhf", "sha256sum-arm.txt"),
      ("armv8l", "k3s-armhf", "sha256sum-arm.txt"),
    ])
  func supportedArchitecture(machine: String, file: String, checksums: String) {
    #expect(
      ArtifactReference.k3s(version, machine: machine)
        == ArtifactReference(release: "v1.29.1+k3s2", file: file, checksums: checksums))
  }

  @Test(
    "returns no binary for an unsupported architecture",
    arguments: ["", "riscv64", "i686", "ppc64le", "armv6l", "s390x"])
  func unsupportedArchitecture(machine: String) {
    #expect(ArtifactReference.k3s(version, machine: machine) == nil)
  }

  @Test("k3s versions released before December 2023 have an s390x binary")
  func s390x() {
    let old = K3sVersion(major: 1, minor: 28, patch: 4, build: 1)
    #expect(ArtifactReference.k3s(old, machine: "s390x")?.file == "k3s-s390x")
  }
}
