/// Returns the path of a fixture in the source tree.
func fixture(_ name: String, file: String = #filePath) -> String {
  let folders = file.split(separator: "/", omittingEmptySubsequences: false).dropLast(2)
  return folders.joined(separator: "/") + "/Fixtures/" + name
}
