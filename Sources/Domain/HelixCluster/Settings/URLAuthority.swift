import FoundationEssentials
import HelixModel

/// Returns the host and port of a URL, `HOST:PORT` or address; the host is empty if the text is none of them.
///
/// The host is in lower case, without brackets or a final dot.
package func urlAuthority(of url: String) -> (host: String, port: String?) {
  guard !isIPAddress(url) else { return (url.lowercased(), nil) }
  let parts: URLComponents? = URLComponents(string: url.contains("://") ? url : "//\(url)")
  let host: String = (parts?.host ?? "").filter { $0 != "[" && $0 != "]" }
  return (host.dropLast { $0 == "." }.lowercased(), parts?.port.map(String.init))
}
