extension Collection<UInt8> {
  /// The length of the UTF-8 byte order mark at the start, which some editors add; 0 if there is none.
  package var byteOrderMarkLength: Int { starts(with: [0xEF, 0xBB, 0xBF]) ? 3 : 0 }
}

extension String {
  package var withoutByteOrderMark: String {
    String(Substring(utf8.dropFirst(utf8.byteOrderMarkLength)))
  }
}
