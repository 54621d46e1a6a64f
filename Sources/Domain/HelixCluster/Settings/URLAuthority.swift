import HelixModel

/// Returns the host and port of a URL, with the host lowercased and IPv6 brackets removed.
package func urlAuthority(of url: String) -> (host: String, port: String?) {
  let rest = url.firstRange(of: "://").map { url[$0.upperBound...] } ?? url[...]
  let authority = (rest.split(separator: "@").last ?? "").prefix { $0 != "/" }
  let end = authority.lastIndex(of: "]") ?? authority.startIndex
  let colon = authority[end...].firstIndex(of: ":")
  let host = authority[..<(colon ?? authority.endIndex)].filter { $0 != "[" && $0 != "]" }
  return (host.lowercased(), colon.map { String(authority[$0...].dropFirst()) })
}
