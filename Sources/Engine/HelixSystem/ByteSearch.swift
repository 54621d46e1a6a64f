internal import Glibc

extension [UInt8] {
  package func containsText(_ text: String) -> Bool {
    let wanted = [UInt8](text.utf8)
    return withUnsafeBytes { bytes in
      var rest = bytes[...]
      while rest.count >= wanted.count,
        let base = UnsafeRawBufferPointer(rebasing: rest).baseAddress
      {
        guard let found = memchr(base, Int32(wanted[0]), rest.count - wanted.count + 1) else {
          return false
        }
        if memcmp(found, wanted, wanted.count) == 0 { return true }
        rest = rest.dropFirst(base.distance(to: UnsafeRawPointer(found)) + 1)
      }
      return false
    }
  }
}
